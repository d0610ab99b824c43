//! What the `phi` program, its benchmarks and its fuzz targets need of this crate.
//!
//! **This module promises nothing.** Anything in it can change or go in any release, so do not use
//! it in another program. The same holds for the fields, methods and variants of other modules that
//! are marked `#[doc(hidden)]`.

pub mod bucket {
    pub use crate::bucket::*;
}

pub mod driver {
    pub use crate::driver::internal::*;
    pub use crate::driver::*;

    pub mod clock {
        pub use crate::driver::clock::*;
    }

    pub mod private {
        pub use crate::driver::private::*;
    }
}

pub mod findings {
    pub use crate::findings::*;
}

pub mod ident {
    pub use crate::ident::header::*;
    pub use crate::ident::*;
}

pub mod proto {
    pub use crate::proto::internal::*;
    pub use crate::proto::*;
}

pub mod seal {
    pub use crate::seal::*;
}

pub mod services {
    pub use crate::services::*;
}

#[cfg(feature = "sim")]
pub mod sim {
    pub use crate::sim::*;
}

pub mod wire {
    pub use crate::wire::*;
}
