//! Settings from the command line, the environment and a file.
//!
//! [`Layer`] lists all settings. One layer holds what one source says. [`Sources`] keeps the layers
//! of all sources, so that errors and `check-config` can name the origin of each value.
//! [`Settings`] is the result: complete, legal and without contradictions.
//!
//! # How to add a setting
//!
//! 1. In `layer.rs`, add a field to [`Layer`] with its help text. The flag, the variable, the key
//!    of the file, the precedence and the line of `check-config` follow from this field. If the
//!    default depends on the watched member, only the help text names it, as `[default: …]`.
//!    Its `help_heading` says on which hosts the setting belongs.
//! 2. In the same file, pass the value on. `Layer::complete` fills the options of the agent, and
//!    `Layer::detection` the parameters of the detector.
//! 3. Use the value where it takes effect, such as in [`Detection`](phi_node::proto::Detection).
//!
//! If the new setting can contradict another one, add a check to `effective.rs`.

mod bind;
mod config_file;
mod effective;
mod environment;
mod error;
mod file_bytes;
mod key_dir;
mod labels;
mod layer;
mod log;
mod names;
mod services;
mod services_dir;
mod socket_path;
mod sources;
mod suggest;
mod surroundings;
mod value;
mod warnings;

pub use bind::Bind;
pub use config_file::ReadError;
#[cfg(feature = "sim")]
pub(crate) use config_file::read_text;
pub use effective::Settings;
pub use environment::{EnvError, unknown_variables};
pub use error::SettingsError;
pub(crate) use key_dir::is_secret_volume;
pub use key_dir::{KEYS_DEFAULT, KeyFolderError, add_key, read_keys};
pub use labels::{CollectLabelsError, Label, ParseLabelError};
pub use layer::Layer;
pub use log::{LogFormat, LogLevels, ParseLevelError};
pub use names::{Key, changed_keys, keys};
pub use services::Services;
pub(crate) use socket_path::HOST_SOCKET;
pub use socket_path::{PrivateDirError, check_private_dir, create_private_dir};
pub use sources::{FILE_DEFAULT, Origin, SourcedError, Sources};
pub(crate) use surroundings::HOST_STATE_DIR;
pub use surroundings::Surroundings;
pub use value::{Advertise, HumanDuration, Level, Loss, ModelName, ParseValueError, ProfileName};
