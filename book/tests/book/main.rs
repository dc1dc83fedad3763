//! Tests of the book's simulator and lessons.

mod answers;
mod lessons;
mod module;
