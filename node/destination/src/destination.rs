//! Where a command wants to go, parsed once, and whether it may. Pure: nothing is looked up or dialled here.

use std::{
    fmt, io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
};

use crate::Error;

/// The port of an entry that names none.
pub const TLS_PORT: u16 = 443;
/// What the DNS allows.
const NAME_BYTES_MAX: usize = 253;
const LABEL_BYTES_MAX: usize = 63;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RemoteHost {
    /// Labels in lower case.
    Name(Vec<String>),
    Address(IpAddr),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Destination {
    pub host: RemoteHost,
    pub port: u16,
}

/// For `NO_PROXY`: the names of loopback that go on meaning the sandbox's own, since the list does not claim them.
pub fn unlisted_loopback(hosts: &[String]) -> String {
    let is_unlisted = |name: &&str| {
        let mut listed = hosts
            .iter()
            .filter_map(|entry| Destination::parse(entry, TLS_PORT));
        !listed.any(|entry| Some(entry.host) == RemoteHost::parse(name))
    };
    let names: Vec<_> = ["localhost", "127.0.0.1"]
        .into_iter()
        .filter(is_unlisted)
        .collect();
    names.join(",")
}

impl Destination {
    /// Takes `HOST` or `HOST:PORT`, with an IPv6 address in brackets.
    pub fn parse(text: &str, usual_port: u16) -> Option<Self> {
        let (host, port) = match text.rsplit_once(':') {
            Some((host, port)) if port.bytes().all(|byte| byte.is_ascii_digit()) => {
                (host, port.parse().ok()?)
            }
            _ => (text, usual_port),
        };
        Some(Self {
            host: RemoteHost::parse(host)?,
            port,
        })
    }

    /// An entry that cannot be parsed allows nothing.
    pub fn is_listed(&self, hosts: &[String]) -> bool {
        hosts.iter().any(|entry| match entry.strip_prefix("*.") {
            Some(domain) => {
                Self::parse(domain, TLS_PORT).is_some_and(|domain| self.is_below(&domain))
            }
            None => Self::parse(entry, TLS_PORT).as_ref() == Some(self),
        })
    }

    fn is_below(&self, domain: &Self) -> bool {
        let (RemoteHost::Name(own), RemoteHost::Name(above)) = (&self.host, &domain.host) else {
            return false;
        };
        self.port == domain.port && own.len() > above.len() && own.ends_with(above)
    }
}

impl RemoteHost {
    pub fn parse(text: &str) -> Option<Self> {
        if let Some(inner) = text.strip_prefix('[') {
            return Some(Self::Address(IpAddr::V6(
                inner.strip_suffix(']')?.parse().ok()?,
            )));
        }
        if let Ok(address) = text.parse() {
            return Some(Self::Address(IpAddr::V4(address)));
        }
        let labels: Vec<String> = text.split('.').map(str::to_ascii_lowercase).collect();
        let is_label = |label: &String| {
            (1..=LABEL_BYTES_MAX).contains(&label.len())
                && label
                    .bytes()
                    .all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
        };
        // resolvers take `0x7f.1` and `2130706433` for addresses
        let is_name = labels
            .last()?
            .starts_with(|first: char| first.is_ascii_alphabetic());
        (is_name && text.len() <= NAME_BYTES_MAX && labels.iter().all(is_label))
            .then_some(Self::Name(labels))
    }

    /// What may be dialled for a listed host. An address and `localhost` are listed only as themselves, so on purpose.
    pub(crate) fn addresses(
        &self,
        resolve: impl FnOnce(&str) -> io::Result<Vec<IpAddr>>,
        is_own: impl Fn(IpAddr) -> bool,
    ) -> Result<Vec<IpAddr>, Error> {
        let found = match self {
            Self::Address(address) => return Ok(vec![*address]),
            Self::Name(labels) if labels == &["localhost"] => {
                return Ok(vec![Ipv4Addr::LOCALHOST.into(), Ipv6Addr::LOCALHOST.into()]);
            }
            Self::Name(labels) => resolve(&labels.join("."))?,
        };
        match found
            .iter()
            .any(|address| is_internal(*address) || is_own(*address))
        {
            true => Err(Error::InternalAddress),
            false => Ok(found),
        }
    }
}

impl fmt::Display for RemoteHost {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Name(labels) => formatter.write_str(&labels.join(".")),
            Self::Address(IpAddr::V4(address)) => write!(formatter, "{address}"),
            Self::Address(IpAddr::V6(address)) => write!(formatter, "[{address}]"),
        }
    }
}

impl fmt::Display for Destination {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}:{}", self.host, self.port)
    }
}

/// Loopback, private, link-local, shared, reserved and multicast ranges, and the metadata services of clouds.
pub(crate) fn is_internal(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => matches!(
            address.octets(),
            [0 | 10 | 127 | 224..=255, ..]
                | [100, 64..=127, ..]
                | [168, 63, 129, 16]
                | [169, 254, ..]
                | [172, 16..=31, ..]
                | [192, 0, 0, _]
                | [192, 168, ..]
                | [198, 18..=19, ..]
        ),
        IpAddr::V6(address) => match (address.segments(), address.octets()) {
            // NAT64 is as good as the address it carries
            ([0x64, 0xff9b, 0, 0, 0, 0, ..], [.., a, b, c, d]) => is_internal([a, b, c, d].into()),
            // Teredo and 6to4 are tunnels
            ([0x2001, 0, ..] | [0x2002, ..], _) => true,
            ([first, ..], _) => !(0x2000..=0x3fff).contains(&first),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_are_compared_by_labels_and_port() {
        let hosts = [
            "a.test",
            "*.b.test",
            "c.test:80",
            "[::1]:81",
            "*",
            "*.0.0.1",
        ]
        .map(String::from);
        let listed =
            |text| Destination::parse(text, TLS_PORT).is_some_and(|it| it.is_listed(&hosts));
        for text in "a.test A.Test:443 x.y.b.test c.test:80 [0::1]:81".split(' ') {
            assert!(listed(text), "{text}");
        }
        let others = "a.test:80 x.a.test a.test.x b.test xb.test .b.test x.b.test:80 c.test x\0.b.test x@a.test \
            x/.b.test x%00.b.test ä.b.test a.test:+443 a.test:65979 a.test: 127.0.0.1 0x7f.0.0.1 [::1]";
        for text in others.split(' ') {
            assert!(!listed(text), "{text:?}");
        }
    }

    #[test]
    fn a_name_may_not_lead_inwards() {
        let address = |text: &str| text.parse::<IpAddr>().unwrap();
        let passes = |host, found| {
            let resolve = |_: &str| Ok(vec![address("203.0.113.1"), address(found)]);
            let is_own = |other| other == address("203.0.113.9");
            RemoteHost::parse(host)
                .unwrap()
                .addresses(resolve, is_own)
                .is_ok()
        };
        let internal = "0.0.0.0 127.8.0.1 10.0.0.1 172.31.0.1 192.168.0.1 169.254.169.254 100.100.100.200 \
            168.63.129.16 192.0.0.192 224.0.0.1 255.255.255.255 :: ::1 ::ffff:127.0.0.1 ::10.0.0.1 fe80::1 \
            fd00:ec2::254 ff02::1 64:ff9b::10.0.0.1 2002:7f00:1:: 2001::1 203.0.113.9";
        for found in internal.split(' ') {
            assert!(!passes("a.test", found), "{found}");
        }
        for found in "172.32.0.1 100.128.0.1 2001:db8::1 64:ff9b::203.0.113.1".split(' ') {
            assert!(passes("a.test", found), "{found}");
        }
        assert!(
            passes("localhost", "::1")
                && passes("10.0.0.1", "::1")
                && !passes("a.localhost", "::1")
        );
    }
}
