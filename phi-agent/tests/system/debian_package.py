"""Makes phi's Debian package around a given binary.

`build_package` takes a few seconds, and needs no Cargo. The files and the maintainer scripts are
those of the real package. Only the lines that cargo-deb generates are written here.
"""

import shutil
import subprocess
import tempfile
from pathlib import Path

import tomllib

CRATE = Path(__file__).resolve().parents[2]

# What replaces #DEBHELPER# in each script, for the `systemd-units` of Cargo.toml.
GENERATED = {
    "preinst": "",
    "postinst": """
systemd-sysusers phi.conf
[ -n "$2" ] || systemctl --quiet enable phi.service
if [ -d /run/systemd/system ]; then
  systemctl daemon-reload
  [ -z "$2" ] || deb-systemd-invoke try-restart phi.service
fi
""",
    "prerm": '[ "$1" != remove ] || deb-systemd-invoke stop phi.service',
    "postrm": "[ ! -d /run/systemd/system ] || systemctl daemon-reload",
}


def copy(source: Path, target: Path, mode: int) -> None:
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, target)
    target.chmod(mode)


def copy_assets(program: Path, root: Path) -> None:
    manifest = tomllib.loads((CRATE / "Cargo.toml").read_text())
    for asset in manifest["package"]["metadata"]["deb"]["assets"]:
        if isinstance(asset, dict):
            link = root / asset["dest"]
            link.parent.mkdir(parents=True, exist_ok=True)
            link.symlink_to(asset["link_name"])
            continue
        pattern, destination, mode = asset
        is_program = pattern == "target/release/phi"
        sources = {"phi": program} if is_program else {it.name: it for it in CRATE.glob(pattern)}
        assert sources, f"Cargo.toml names {pattern}, which does not exist"
        for name, source in sources.items():
            target = root / destination / name if destination.endswith("/") else root / destination
            copy(source, target, int(mode, 8))


def build_package(program: Path, version: str, package: Path) -> None:
    """Writes the file `package`. A higher `version` makes it an upgrade."""
    packaging = CRATE / "packaging"
    with tempfile.TemporaryDirectory() as folder:
        root = Path(folder)
        root.chmod(0o755)
        copy_assets(program, root)
        copy(packaging / "phi.service", root / "usr/lib/systemd/system/phi.service", 0o644)
        copy(packaging / "phi.sysusers", root / "usr/lib/sysusers.d/phi.conf", 0o644)
        for name, lines in GENERATED.items():
            script = root / "DEBIAN" / name
            copy(packaging / "debian" / name, script, 0o755)
            script.write_text(script.read_text().replace("#DEBHELPER#", lines))
        (root / "DEBIAN/control").write_text(
            f"Package: phi\nVersion: {version}\nArchitecture: all\n"
            "Maintainer: phi maintainers <maintainers@phi.invalid>\nDescription: phi for a trial\n"
        )
        command = ["dpkg-deb", "-Znone", "--build", str(root), str(package)]
        subprocess.run(command, stdout=subprocess.DEVNULL, check=True)
