//! Measures the size of the traffic between servers.

use super::MessageTable;
use crate::cluster::trace::{EndpointRole, role};

impl MessageTable {
    /// Returns the bytes of JSON body per operation, in the messages that msgs/op counts. Returns `None` unless each of
    /// those was recorded in full.
    pub fn server_bytes_per_op(&self, operations: usize) -> Option<f64> {
        if operations == 0 || self.is_truncated() {
            return None;
        }
        let is_server: Vec<bool> = self
            .endpoints
            .iter()
            .map(|name| role(name) != EndpointRole::Client)
            .collect();
        let rows = self.rows.iter();
        let bytes: Option<usize> = rows
            .filter(|row| is_server[row.named_src] && is_server[row.dest])
            .map(|row| (!self.is_body_truncated(row)).then(|| self.body(row).len()))
            .sum();
        Some(bytes? as f64 / operations as f64)
    }
}
