//! Writes the files of `/proc` that describe a machine's network. The nodes of a machine share them, as a pod's containers do.

use crate::Capability;
use crate::linux::files::{Kind, UnixSocket};
use crate::linux::interfaces::{Interface, InterfaceAddress, Ipv6Address};
use crate::linux::{FileId, Linux};
use firedrill_simulator::shared::net::{Listed, Protocol, SocketId, host_bits};
use firedrill_simulator::world::HostIndex;
use nix::libc::{RTF_GATEWAY, RTF_UP};
use rustix::io::Errno;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};

const NONLOCAL_BIND: &str = "/sys/net/ipv4/ip_nonlocal_bind";
pub(super) const FILES: [&str; 12] = [
    "/net/arp",
    "/net/dev",
    "/net/if_inet6",
    "/net/raw",
    "/net/raw6",
    "/net/route",
    "/net/tcp",
    "/net/tcp6",
    "/net/udp",
    "/net/udp6",
    "/net/unix",
    NONLOCAL_BIND,
];

const SOCKETS_HEADING: &str =
    "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n";
const IPV6_SOCKETS_HEADING: &str = "  sl  local_address                         remote_address                        \
    st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode\n";
const UNIX_HEADING: &str = "Num       RefCount Protocol Flags    Type St Inode Path\n";
const ROUTES_HEADING: &str =
    "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n";
const ARP_HEADING: &str = "IP address       HW type     Flags       HW address            Mask     Device\n";
const DEVICES_HEADING: &str = "Inter-|   Receive                                                |  Transmit\n \
    face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed\n";

/// The number by which `stat`, `/proc/PID/fd` and the lists know a socket. Their readers expect at most 32 bits.
pub fn socket_inode(id: FileId) -> u32 {
    slotmap::Key::data(&id).as_ffi() as u32 | 1 << 30
}

/// Linux prints each four bytes of an address as a number of this machine.
fn hex(ip: impl Into<IpAddr>) -> String {
    let bytes = match ip.into() {
        IpAddr::V4(ip) => ip.octets().to_vec(),
        IpAddr::V6(ip) => ip.octets().to_vec(),
    };
    bytes.chunks(4).flat_map(|word| word.iter().rev()).map(|byte| format!("{byte:02X}")).collect()
}

fn socket_line(at: usize, socket: &Listed, ends: [SocketAddr; 2], (inode, user): (u32, u32)) -> String {
    let [local, remote] = ends.map(|end| format!("{}:{:04X}", hex(end.ip()), end.port()));
    let state = socket.state as u8;
    let queues = format!("{:08X}:{:08X}", socket.unacknowledged, socket.unread);
    format!(
        "{at:4}: {local} {remote} {state:02X} {queues} 00:00000000 00000000 {user:5}        0 {inode} 1 {:016} 0\n",
        0
    )
}

fn unix_line(id: FileId, socket: &UnixSocket) -> String {
    let flags = u32::from(socket.backlog.is_some()) << 16;
    let state = if socket.is_connected { 3 } else { 1 };
    let path = String::from_utf8_lossy(&socket.path).replace('\0', "@");
    let kind = socket.socket_type;
    let inode = socket_inode(id);
    let gap = if path.is_empty() { "" } else { " " };
    format!("{:016}: 00000002 00000000 {flags:08X} {kind:04X} {state:02X} {inode:5}{gap}{path}\n", 0)
}

fn route_line(link: &str, network: Ipv4Addr, prefix: u8, gateway: Option<Ipv4Addr>) -> String {
    let flags = RTF_UP | gateway.map_or(0, |_| RTF_GATEWAY);
    let gateway = hex(gateway.unwrap_or(Ipv4Addr::UNSPECIFIED));
    let mask = Ipv4Addr::from_bits(!host_bits(prefix));
    format!("{link}\t{}\t{gateway}\t{flags:04X}\t0\t0\t0\t{}\t0\t0\t0\n", hex(network), hex(mask))
}

impl Linux {
    pub(super) fn network_text(&self, node: usize, path: &str) -> String {
        let host = self.nodes[node].host;
        let is_ipv6 = path.ends_with('6');
        let link = &self.machines[usize::from(host.0)].link;
        match path {
            "/net/arp" => self.arp_table(host),
            "/net/dev" => {
                let line = |name: &str| format!("{name:>6}:{}\n", "       0".repeat(16));
                DEVICES_HEADING.to_owned() + &self.interfaces(host).map(|it| line(&it.name)).concat()
            }
            "/net/if_inet6" => {
                let line = |(it, link): (&Ipv6Address, Interface)| {
                    let scope = if it.ip.is_loopback() { 0x10 } else { 0 };
                    format!(
                        "{:032x} {:02x} {:02x} {scope:02x} 80 {:>8}\n",
                        it.ip.to_bits(),
                        it.interface,
                        it.prefix,
                        link.name
                    )
                };
                self.ipv6_addresses(host).iter().zip(self.interfaces(host)).map(line).collect()
            }
            "/net/raw" | "/net/raw6" => self.socket_list(host, is_ipv6, (1..=u8::MAX).map(Protocol::Raw)),
            "/net/route" => {
                let routed = self.addresses(host).into_iter().filter(InterfaceAddress::has_route);
                let lines: String =
                    routed.map(|it| route_line(link, it.network(), it.prefix, None)).collect();
                format!(
                    "{ROUTES_HEADING}{}{lines}",
                    route_line(link, Ipv4Addr::UNSPECIFIED, 0, self.gateway(node))
                )
            }
            "/net/tcp" | "/net/tcp6" => self.socket_list(host, is_ipv6, [Protocol::Tcp]),
            "/net/udp" | "/net/udp6" => self.socket_list(host, is_ipv6, [Protocol::Udp]),
            "/net/unix" => {
                let files = self.files.iter().filter(|(_, file)| self.nodes[file.node].host == host);
                let lines = files.filter_map(|(id, file)| match &file.kind {
                    Kind::Unix(socket) => Some(unix_line(id, socket)),
                    _ => None,
                });
                UNIX_HEADING.to_owned() + &lines.collect::<String>()
            }
            _ => format!("{}\n", u8::from(self.net.allows_nonlocal_binds(host))),
        }
    }

    /// A socket that no program holds, such as one in TIME_WAIT, has the inode 0. A raw socket shows its protocol as its port.
    fn socket_list(
        &self,
        host: HostIndex,
        is_ipv6: bool,
        protocols: impl IntoIterator<Item = Protocol>,
    ) -> String {
        let inodes = self.files.iter().filter_map(|(id, file)| match file.kind {
            Kind::Tcp(socket) | Kind::Datagram(socket) => Some((socket, (socket_inode(id), file.owner.user))),
            _ => None,
        });
        let inodes: BTreeMap<SocketId, (u32, u32)> = inodes.collect();
        let mut text = if is_ipv6 { IPV6_SOCKETS_HEADING } else { SOCKETS_HEADING }.to_owned();
        let sockets = protocols.into_iter().flat_map(|protocol| self.net.list(host, protocol));
        for (at, mut socket) in sockets.filter(|it| self.net.ip_options(it.id).is_ipv6 == is_ipv6).enumerate()
        {
            if let Some(Protocol::Raw(number)) = self.net.protocol(socket.id) {
                socket.local.set_port(number.into());
            }
            let ends = [Some(socket.local), socket.remote].map(|end| self.seen_by(socket.id, end));
            text += &socket_line(at, &socket, ends, inodes.get(&socket.id).copied().unwrap_or_default());
        }
        text
    }

    fn arp_table(&self, host: HostIndex) -> String {
        let link = &self.machines[usize::from(host.0)].link;
        let lines = self.net.neighbours(host).into_iter().map(|(ip, _, hardware)| {
            let flags = if hardware.is_some() { 2 } else { 0 };
            let hardware = hardware.unwrap_or_default().map(|byte| format!("{byte:02x}")).join(":");
            format!("{ip:<16} 0x1         0x{flags:<10}{hardware}     *        {link}\n")
        });
        ARP_HEADING.to_owned() + &lines.collect::<String>()
    }

    /// Whether a node may write to this file below `/proc`, and so change a setting of its machine's network.
    pub fn may_change_network(&self, node: usize, path: &str) -> bool {
        path == NONLOCAL_BIND
            && (self.nodes[node].capabilities.contains(&Capability::NetAdmin) || self.is_privileged(node))
    }

    /// Sets `ip_nonlocal_bind`, which lasts until the machine loses power.
    pub fn change_network(&mut self, node: usize, value: &[u8]) -> Result<(), Errno> {
        let number: u8 = String::from_utf8_lossy(value).trim().parse().map_err(|_| Errno::INVAL)?;
        self.net.allow_nonlocal_binds(self.nodes[node].host, number != 0);
        Ok(())
    }
}
