//! Settings that have no effect beside others: told at the start and by `--check-config`, so that nobody waits for them.

use super::{ClusterConfig, Config};
use crate::args::Args;

impl Config {
    /// Says which settings are left out, and why.
    pub(crate) fn left_out(&self, args: &Args) -> Vec<String> {
        let mut told = Vec::new();
        if self.cluster.secret.is_none() {
            let alone = self.cluster.chosen_for_others();
            if !alone.is_empty() {
                told.push(format!(
                    "{} has no effect: without cluster.secret this node runs standalone",
                    alone.join(", ")
                ));
            }
        }
        if args.restore.is_some() && !self.cluster.join.is_empty() && self.cluster.founder.is_none()
        {
            let why = "--restore creates a new cluster instead of joining one";
            told.push(format!("cluster.join has no effect: {why}"));
        }
        for limits in &self.agent.route {
            let model = &limits.model;
            let is_routed = self.llm.route.iter().any(|route| route.model == *model);
            if !is_routed && model != aiex_llm::OFFLINE {
                told.push(format!(
                    "[[agent.route]] with model = {model:?} has no effect: no [[llm.route]] has that model"
                ));
            }
        }
        told
    }
}

impl ClusterConfig {
    /// The settings that somebody chose and only other nodes would notice.
    fn chosen_for_others(&self) -> Vec<&'static str> {
        let usual = Self::default();
        let chosen = [
            (
                "cluster.peer_address",
                self.peer_address != usual.peer_address,
            ),
            ("cluster.previous_secret", self.previous_secret.is_some()),
            ("cluster.peer_advertise", self.peer_advertise.is_some()),
            (
                "cluster.gossip_address",
                self.gossip_address != usual.gossip_address,
            ),
            ("cluster.gossip_advertise", self.gossip_advertise.is_some()),
            ("cluster.zone", self.zone != usual.zone),
        ];
        let chosen = chosen.into_iter().filter(|(_, is_chosen)| *is_chosen);
        chosen.map(|(key, _)| key).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser as _;

    #[test]
    fn settings_without_effect_are_named() {
        let plain = Args::parse_from(["aiex-node"]);
        let mut config = Config::default();
        assert!(config.left_out(&plain).is_empty());
        config.cluster.zone = "a".to_owned();
        config.cluster.peer_address = "10.0.0.1:7401".to_owned();
        let told = config.left_out(&plain).join("\n");
        assert!(
            told.contains("cluster.peer_address, cluster.zone"),
            "{told}"
        );
        config.cluster.secret = Some("env:SECRET".to_owned());
        assert!(config.left_out(&plain).is_empty());
        config.cluster.join = vec!["a:1".to_owned()];
        let restoring = ["aiex-node", "--restore", "b", "--restore-key", "k"];
        let told = config.left_out(&Args::parse_from(restoring)).join("\n");
        assert!(told.contains("cluster.join"), "{told}");
    }

    #[test]
    fn limits_of_an_unknown_route_are_named() {
        let mut config = Config::default();
        config.llm.route.push(aiex_llm::RouteConfig {
            model: "small".to_owned(),
            ..aiex_llm::RouteConfig::default()
        });
        for model in ["small", "smal", aiex_llm::OFFLINE] {
            config.agent.route.push(aiex_agent::RouteLimits {
                model: model.to_owned(),
                context_window: Some(8_192),
                output_tokens_max: None,
                temperature: None,
                tools: aiex_agent::Tools::All,
            });
        }
        let told = config.left_out(&Args::parse_from(["aiex-node"]));
        assert!(told.len() == 1 && told[0].contains("\"smal\""), "{told:?}");
    }
}
