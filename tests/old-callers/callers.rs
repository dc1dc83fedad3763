//! Small callers of the library crates, for each release.
//!
//! Each module compiles against its release, and must compile unchanged against this one. If it does not, fix the
//! library. The modules spell out parameter, field and return types, which `make api` does not compare.

#![allow(dead_code, reason = "most callers only have to compile")]
#![allow(deprecated, reason = "the callers use the names of their time")]

mod v0_1;
mod v0_2;
mod v0_2_1;
mod v0_2_10;
mod v0_2_11;
mod v0_2_2;
mod v0_2_3;
mod v0_2_4;
mod v0_2_5;
mod v0_2_6;
mod v0_2_7;
mod v0_2_8;
mod v0_2_9;
