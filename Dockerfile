# Builds an image of the agent from the sources. The host needs neither Rust nor Linux.
# compose.yaml uses it. For Kubernetes, use phi-agent/packaging/image, which adds the controller.

# The tag names a version of Rust, because Docker would reuse an older image that it has cached.
# The C library of the base must be at least as new as that of the build image.
ARG BUILD_IMAGE=docker.io/library/rust:1.100-trixie
ARG BASE_IMAGE=docker.io/library/debian:trixie-slim

FROM ${BUILD_IMAGE} AS build
# A profile of Cargo.toml. `dev` builds faster, and gives a larger and slower binary.
ARG PROFILE=release
WORKDIR /src
COPY . .
# No cache mounts: they need BuildKit, and Docker without the buildx plugin has only the classic builder.
RUN cargo install --locked --path phi-agent --bin phi --profile "$PROFILE" --root /out

FROM ${BASE_IMAGE}
COPY --from=build /out/bin/phi /usr/bin/phi
COPY LICENSE-APACHE LICENSE-MIT /usr/share/doc/phi/
# A new volume takes its owner from the directory on which it is mounted.
RUN install -d -o 16180 -g 16180 -m 750 /etc/phi/keys.d /run/phi /var/lib/phi
USER 16180:16180
ENV PHI_SOCKET=/run/phi/phi.sock PHI_STATE_DIR=/var/lib/phi
ENTRYPOINT ["phi"]
CMD ["run"]
