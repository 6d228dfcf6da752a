//! The addresses of a node: where it listens, where others find it, and whom it asks to join.
//!
//! `0.0.0.0` and `[::]` are every address of a machine: good to listen on, and never an address for others.

use super::{Config, ConfigError};
use std::net::{IpAddr, SocketAddr};

/// Port of nodes for nodes when nobody chose another.
const PEER_PORT: u16 = 7401;

/// Checks every address of the configuration.
pub(super) fn check(config: &Config) -> Result<(), ConfigError> {
    let (node, cluster) = (&config.node, &config.cluster);
    for (key, address) in [
        ("node.client_address", &node.client_address),
        ("node.operations_address", &node.operations_address),
        ("cluster.peer_address", &cluster.peer_address),
        ("cluster.gossip_address", &cluster.gossip_address),
    ] {
        listened_on(key, address)?;
    }
    for (index, member) in cluster.join.iter().enumerate() {
        named(&format!("cluster.join[{index}]"), member, PEER_PORT)?;
    }
    for (key, address, port) in [
        ("node.client_advertise", &node.client_advertise, 7400),
        ("cluster.peer_advertise", &cluster.peer_advertise, PEER_PORT),
    ] {
        if let Some(address) = address {
            named(key, address, port)?;
        }
    }
    if let Some(address) = &cluster.gossip_advertise {
        let key = "cluster.gossip_advertise";
        let address = listened_on(key, address)?;
        found(key, address.ip())?;
    }
    match &cluster.secret {
        Some(_) => found_by_nodes(config),
        None => Ok(()),
    }
}

/// Returns true for an address that stands for every one of the machine.
pub(crate) fn is_everywhere(address: IpAddr) -> bool {
    let address = address.to_canonical();
    address.is_unspecified() || address.is_multicast()
}

fn listened_on(key: &str, text: &str) -> Result<SocketAddr, ConfigError> {
    text.parse().map_err(|_| ConfigError {
        message: format!("{key} = {text:?} is not an address"),
        hint: "write it as 127.0.0.1:7400 or [::1]:7400; port 0 means any free port".to_owned(),
    })
}

/// Checks `host:port`, where others reach somebody.
fn named(key: &str, text: &str, usual_port: u16) -> Result<(), ConfigError> {
    let refuse = |hint: String| {
        let message = format!("{key} = {text:?} is not host:port");
        Err(ConfigError { message, hint })
    };
    if let Some((scheme, rest)) = text.split_once("://") {
        let bare = rest.trim_end_matches('/');
        return refuse(format!("leave {scheme}:// out: write {bare}"));
    }
    if let Ok(address) = text.parse::<SocketAddr>() {
        return found(key, address.ip());
    }
    let text = text.strip_suffix('/').unwrap_or(text);
    let port_of = |text: &str| Some(text.rsplit_once(':')?.1.parse::<u16>());
    let is_host = |host: &str| {
        let is_part = |c: char| c.is_alphanumeric() || matches!(c, '.' | '-' | '_');
        !host.is_empty() && host.chars().all(is_part)
    };
    match (text.rsplit_once(':'), port_of(text)) {
        (Some((host, _)), Some(Ok(_))) if is_host(host) => Ok(()),
        _ if text.parse::<IpAddr>().is_ok_and(|ip| ip.is_ipv6()) => {
            refuse(format!("add the port: write [{text}]:{usual_port}"))
        }
        _ if is_host(text) => refuse(format!("add the port: write {text}:{usual_port}")),
        _ => refuse(format!("write it as aiex-1.internal:{usual_port}")),
    }
}

/// Refuses an address where nobody can be found.
fn found(key: &str, address: IpAddr) -> Result<(), ConfigError> {
    match is_everywhere(address) {
        false => Ok(()),
        true => Err(ConfigError {
            message: format!(
                "{key} = {address} is a wildcard address, which others cannot connect to"
            ),
            hint: "use a specific address or host name, such as 10.0.0.1 or aiex-1.internal"
                .to_owned(),
        }),
    }
}

/// Nodes that listen everywhere must say where they are.
fn found_by_nodes(config: &Config) -> Result<(), ConfigError> {
    let cluster = &config.cluster;
    let everywhere = |address: &str| {
        let address = address.parse::<SocketAddr>();
        address.is_ok_and(|address| is_everywhere(address.ip()))
    };
    let missing = [
        (
            "peer",
            &cluster.peer_address,
            &cluster.peer_advertise,
            "aiex-1.internal:7401",
        ),
        (
            "gossip",
            &cluster.gossip_address,
            &cluster.gossip_advertise,
            "10.0.0.1:7402",
        ),
    ];
    let missing: Vec<_> = missing
        .into_iter()
        .filter(|(_, listens, told, _)| told.is_none() && everywhere(listens))
        .collect();
    let Some((name, listens, ..)) = missing.first() else {
        return Ok(());
    };
    let keys = missing
        .iter()
        .map(|(name, .., example)| format!("cluster.{name}_advertise = {example:?}"));
    let keys: Vec<_> = keys.collect();
    Err(ConfigError {
        message: format!(
            "other machines cannot connect to the listen address cluster.{name}_address = {listens}, and cluster.{name}_advertise is not set"
        ),
        hint: format!(
            "set the address where others reach this node: {}",
            keys.join(" and ")
        ),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(change: impl Fn(&mut Config)) -> Option<String> {
        let mut config = Config::default();
        change(&mut config);
        let refused = check(&config).err()?;
        Some(format!("{}; {}", refused.message, refused.hint))
    }

    #[test]
    fn members_are_named_by_host_and_port() {
        let asked = |member: &str| refused(|config| config.cluster.join = vec![member.to_owned()]);
        for good in [
            "10.0.0.1:7401",
            "[::1]:7401",
            "aiex-1.internal:7401",
            "aiex_1:1",
            "a:1/",
        ] {
            assert_eq!(asked(good), None, "{good}");
        }
        for (member, hint) in [
            ("http://aiex-1:7401", "leave http:// out: write aiex-1:7401"),
            ("https://aiex-1:7401/", "write aiex-1:7401"),
            ("aiex-1", "add the port: write aiex-1:7401"),
            ("10.0.0.1", "write 10.0.0.1:7401"),
            ("::1", "write [::1]:7401"),
            ("aiex-1:", "write it as"),
            ("aiex-1:99999", "write it as"),
            (":7401", "write it as"),
            ("", "write it as"),
            ("a b:7401", "write it as"),
            ("0.0.0.0:7401", "wildcard"),
        ] {
            let told = asked(member).unwrap_or_default();
            assert!(told.contains("cluster.join[0]"), "{member:?}: {told}");
            assert!(told.contains(hint), "{member:?}: {told}");
        }
    }

    #[test]
    fn who_listens_everywhere_says_where_it_is() {
        let with = |change: fn(&mut Config)| {
            refused(|config| {
                config.cluster.secret = Some("env:SECRET".to_owned());
                change(config);
            })
        };
        assert_eq!(with(|_| {}), None);
        for everywhere in ["0.0.0.0:7401", "[::]:7401", "0.0.0.0:0"] {
            let told = refused(|config| {
                config.cluster.secret = Some("env:SECRET".to_owned());
                everywhere.clone_into(&mut config.cluster.peer_address);
            });
            let told = told.unwrap_or_default();
            assert!(told.contains("cluster.peer_advertise is not set"), "{told}");
        }
        let gossip = with(|config| {
            config.cluster.gossip_address = "0.0.0.0:7402".to_owned();
        });
        let gossip = gossip.unwrap_or_default();
        assert!(
            gossip.contains("cluster.gossip_advertise is not set"),
            "{gossip}"
        );
        let told = with(|config| {
            config.cluster.peer_address = "0.0.0.0:7401".to_owned();
            config.cluster.gossip_address = "[::]:7402".to_owned();
            config.cluster.peer_advertise = Some("aiex-1:7401".to_owned());
            config.cluster.gossip_advertise = Some("10.0.0.1:7402".to_owned());
        });
        assert_eq!(told, None);
        let nowhere = with(|config| config.node.client_advertise = Some("0.0.0.0:7400".to_owned()));
        assert!(
            nowhere
                .unwrap_or_default()
                .contains("node.client_advertise")
        );
        // Alone it meets nobody.
        let alone = refused(|config| config.cluster.peer_address = "0.0.0.0:7401".to_owned());
        assert_eq!(alone, None);
    }
}
