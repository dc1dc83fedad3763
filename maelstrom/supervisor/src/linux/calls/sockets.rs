//! Handles the system calls that involve socket addresses. A guest (a supervised program) has no network access, but it
//! may use Unix sockets and listen on a port. In each handler, `id` identifies the thread that made the call.

use std::ffi::OsStr;
use std::os::fd::AsFd;
use std::os::unix::ffi::OsStrExt;

use syscalls::Sysno;

use crate::platform::descriptor::Descriptor;
use crate::platform::guest::Guest;
use crate::platform::kernel::socket;
use crate::platform::mounts::Inode;
use crate::platform::thread::{Abort, HandlerResult, Id, Transition};
use crate::platform::unsupported_error;

/// The offset of the port or path in a socket address, directly after the address family.
const ADDRESS_DATA_OFFSET: usize = size_of::<libc::sa_family_t>();

/// The first port in Linux's ephemeral range.
const FIRST_EPHEMERAL_PORT: u16 = 32768;

impl Guest {
    /// Handles `connect`. A guest may not connect to an outside process, because that process would answer in real time
    /// instead of simulated time.
    pub(super) fn handle_connect(&mut self, id: Id) -> HandlerResult {
        let (_, [fd, ..]) = self.tracee_and_arguments(id);
        let file = self.descriptor(id, fd)?;
        let option = |name| socket::option(file.as_fd(), name);
        // There are three cases:
        // - A guest that has called `listen` may be connecting to itself, so its Unix sockets are allowed to connect.
        // - Other Unix sockets and all datagram sockets get an ordinary error. The C library tries such sockets for its
        //   name service cache and for DNS, and it tolerates the errors.
        // - Any other attempt to connect aborts the simulation.
        match (option(libc::SO_DOMAIN)?, option(libc::SO_TYPE)?) {
            (libc::AF_UNIX, _) if self.has_listened => {
                self.forward_with_unix_address(id, Sysno::connect)
            }
            (libc::AF_UNIX, _) => Err(Abort::Errno(libc::ECONNREFUSED)),
            (_, libc::SOCK_DGRAM) => Err(Abort::Errno(libc::ENETUNREACH)),
            _ => Err(unsupported_error("a network connection (the system call connect)").into()),
        }
    }

    /// Handles `bind`. Several guests may run at once and request the same port. To avoid a collision, an Internet
    /// socket is bound to an arbitrary free port instead of the requested port. The requested port is saved for
    /// `getsockname`.
    pub(super) fn handle_bind(&mut self, id: Id) -> HandlerResult {
        let (_, [fd, _, length, ..]) = self.tracee_and_arguments(id);
        let file = self.descriptor(id, fd)?;
        if !is_internet_socket(&file)? {
            return self.forward_with_unix_address(id, Sysno::bind);
        }
        let mut address = self.read_address(id)?;
        let Some(port_bytes) = address[ADDRESS_DATA_OFFSET..].first_chunk_mut() else {
            return Err(Abort::Errno(libc::EINVAL));
        };
        // Leave port 0 in the address, so that the kernel picks a free port.
        let port = match u16::from_be_bytes(std::mem::take(port_bytes)) {
            0 => FIRST_EPHEMERAL_PORT.saturating_add(self.ports.len() as u16),
            port => port,
        };
        let arguments = [fd, self.copy_to_scratch(0, &address)?, length];
        let result = self.execute_call(id, Sysno::bind, &arguments)?;
        if result == 0 {
            self.ports.insert(Inode::from(&file.stat), port);
        }
        Ok(Transition::returning(result))
    }

    /// Handles `getsockname`. Reports the port that the guest requested, not the port that the socket is really bound
    /// to.
    pub(super) fn handle_getsockname(&mut self, id: Id) -> HandlerResult {
        let (tracee, arguments @ [fd, address, length, ..]) = self.tracee_and_arguments(id);
        let socket = Inode::from(&self.descriptor(id, fd)?.stat);
        let Some(port) = self.ports.get(&socket).map(|port| port.to_be_bytes()) else {
            return Ok(Transition::PROCEED);
        };
        let has_room = tracee.read_i32(length)? >= (ADDRESS_DATA_OFFSET + port.len()) as i32;
        let result = self.execute_call(id, Sysno::getsockname, &arguments)?;
        if result == 0 && has_room {
            tracee.write(address + ADDRESS_DATA_OFFSET as u64, &port)?;
        }
        Ok(Transition::returning(result))
    }

    /// Forwards a `bind` or `connect` on a Unix socket to the kernel. The supervisor maps some guest paths to different
    /// paths on the host, so this method translates the socket's path first.
    fn forward_with_unix_address(&mut self, id: Id, call: Sysno) -> HandlerResult {
        let address = self.read_address(id)?;
        let (family, path) = address.split_at(ADDRESS_DATA_OFFSET);
        let path = path.split(|byte| *byte == 0).next().unwrap_or_default();
        let Some(real_path) = self.real_path(OsStr::from_bytes(path).as_ref()) else {
            return Ok(Transition::PROCEED);
        };
        let address = [family, real_path.as_os_str().as_bytes()].concat();
        let (_, [fd, ..]) = self.tracee_and_arguments(id);
        let arguments = [fd, self.copy_to_scratch(0, &address)?, address.len() as u64];
        self.execute_call(id, call, &arguments)
            .map(Transition::returning)
    }

    /// Returns the address argument of a `bind` or `connect`.
    fn read_address(&self, id: Id) -> Result<Vec<u8>, Abort> {
        let (tracee, [_, address, length, ..]) = self.tracee_and_arguments(id);
        let length = length as u32 as usize;
        if !(ADDRESS_DATA_OFFSET..=size_of::<libc::sockaddr_storage>()).contains(&length) {
            return Err(Abort::Errno(libc::EINVAL));
        }
        let mut bytes = vec![0; length];
        tracee.read(address, &mut bytes)?;
        Ok(bytes)
    }
}

/// Returns whether a socket uses IPv4 or IPv6.
pub(super) fn is_internet_socket(socket: &Descriptor) -> Result<bool, Abort> {
    let domain = socket::option(socket.as_fd(), libc::SO_DOMAIN)?;
    Ok(matches!(domain, libc::AF_INET | libc::AF_INET6))
}
