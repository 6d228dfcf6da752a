//! The gateways that are compared, each as a process with its own defaults, a key to check and one connection pool.

use crate::Bench;
use crate::cluster::members::{Launch, Members, free_ports, wait_for};
use crate::gateway::caller::{Caller, Target};
use anyhow::ensure;
use serde::Serialize;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The key LiteLLM checks; Aiex makes its own, Portkey checks none.
const KEY: &str = "sk-of-the-bench";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Gateway {
    Aiex,
    Portkey,
    Litellm,
}

/// What the provider behind a gateway speaks; the client always speaks chat completions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Lane {
    /// Chat completions as well.
    Same,
    /// Anthropic's messages: both ways are translated.
    Translated,
}

impl Lane {
    pub(crate) const ALL: [Self; 2] = [Self::Same, Self::Translated];
}

/// A gateway that answers.
pub(crate) struct Running {
    pub(crate) gateway: Gateway,
    process: Members,
    targets: BTreeMap<Lane, Target>,
}

impl Running {
    pub(crate) fn target(&self, lane: Lane) -> &Target {
        &self.targets[&lane]
    }

    /// Processor time used so far.
    pub(crate) fn processor_time(&self) -> anyhow::Result<Duration> {
        Ok(self.process.processor_times()?.iter().sum())
    }
}

impl Gateway {
    pub(crate) const ALL: [Self; 3] = [Self::Aiex, Self::Portkey, Self::Litellm];

    /// Starts it in front of `provider` and waits until it answers in both lanes.
    pub(crate) async fn start(
        self,
        bench: &Bench,
        binaries: &Path,
        provider: SocketAddr,
    ) -> anyhow::Result<Running> {
        let [port] = free_ports()?;
        // two releases of Aiex may run side by side
        let home = bench.folder(&format!("gateway-{self}-{port}-{}", provider.port()))?;
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let launch = match self {
            Self::Aiex => aiex(binaries, &home, address, provider)?,
            Self::Portkey => portkey(bench, &home, port)?,
            Self::Litellm => litellm(bench, &home, port, provider)?,
        };
        let mut process = Members::start(vec![launch])?;
        let mut targets = BTreeMap::new();
        for lane in Lane::ALL {
            let target = wait_for("an answer", async || {
                process.check()?;
                let target = self.target(lane, &home, address, provider)?;
                Caller::open(&target, false)?.ask()?;
                Ok(target)
            });
            targets.insert(lane, target.await?);
        }
        Ok(Running {
            gateway: self,
            process,
            targets,
        })
    }

    fn target(
        self,
        lane: Lane,
        home: &Path,
        address: SocketAddr,
        provider: SocketAddr,
    ) -> anyhow::Result<Target> {
        let model = match lane {
            Lane::Same => "same",
            Lane::Translated => "translated",
        };
        let key = match self {
            Self::Aiex => std::fs::read_to_string(home.join("token"))?,
            _ => KEY.to_owned(),
        };
        let mut headers = format!("authorization: Bearer {}\r\n", key.trim());
        if self == Self::Portkey {
            // it learns its provider from each request
            let dialect = match lane {
                Lane::Same => "openai",
                Lane::Translated => "anthropic",
            };
            headers += &format!(
                "x-portkey-provider: {dialect}\r\nx-portkey-custom-host: http://{provider}/v1\r\n"
            );
        }
        Ok(Target {
            address,
            headers,
            model: model.to_owned(),
        })
    }
}

impl fmt::Display for Gateway {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Aiex => "Aiex",
            Self::Portkey => "Portkey",
            Self::Litellm => "LiteLLM",
        })
    }
}

fn aiex(
    binaries: &Path,
    home: &Path,
    address: SocketAddr,
    provider: SocketAddr,
) -> anyhow::Result<Launch> {
    let lane = |model: &str, dialect: &str, path: &str| {
        format!(
            "[[llm.provider]]\nname = \"{dialect}\"\ndialect = \"{dialect}\"\nbase_url = \"http://{provider}{path}\"\n\
             [[llm.route]]\nmodel = \"{model}\"\ntargets = [\"{dialect}/m\"]\n"
        )
    };
    let config = home.join("node.toml");
    let lanes = [
        lane("same", "openai", "/v1"),
        lane("translated", "anthropic", ""),
    ];
    std::fs::write(&config, lanes.concat())?;
    let address = address.to_string();
    let mut arguments = arguments([
        "--client-address",
        &address,
        "--operations-address",
        "127.0.0.1:0",
    ]);
    for (name, path) in [
        ("--config", config),
        ("--data-dir", home.join("data")),
        ("--bootstrap-token-file", home.join("token")),
    ] {
        arguments.extend([name.into(), path.into()]);
    }
    Ok(Launch {
        program: binaries.join("aiex-node"),
        arguments,
        home: home.to_owned(),
    })
}

fn portkey(bench: &Bench, home: &Path, port: u16) -> anyhow::Result<Launch> {
    let server = installed(
        bench,
        "node_modules/@portkey-ai/gateway/build/start-server.js",
    )?;
    let port = format!("--port={port}");
    let mut arguments = arguments(["node"]);
    arguments.push(server.into());
    arguments.extend(["--headless".into(), port.into()]);
    Ok(with_environment(home, arguments))
}

fn litellm(bench: &Bench, home: &Path, port: u16, provider: SocketAddr) -> anyhow::Result<Launch> {
    let config = serde_json::json!({
        "model_list": [
            {"model_name": "same", "litellm_params":
                {"model": "openai/m", "api_base": format!("http://{provider}/v1"), "api_key": KEY}},
            {"model_name": "translated", "litellm_params":
                {"model": "anthropic/m", "api_base": format!("http://{provider}"), "api_key": KEY}}
        ],
        "general_settings": {"master_key": KEY}
    });
    // JSON is YAML
    let file = home.join("config.yaml");
    std::fs::write(&file, config.to_string())?;
    let port = port.to_string();
    let mut command = vec![
        installed(bench, "python/bin/litellm")?.into(),
        "--config".into(),
        file.into(),
    ];
    command.extend(arguments([
        "--host",
        "127.0.0.1",
        "--port",
        &port,
        "--telemetry",
        "False",
    ]));
    Ok(with_environment(home, command))
}

/// A file that `tests/setup bench` installs.
fn installed(bench: &Bench, name: &str) -> anyhow::Result<PathBuf> {
    let file = bench.peers.join("gateways").join(name);
    ensure!(
        file.exists(),
        "not installed: run tests/setup bench, and name its folder by --peers"
    );
    Ok(file)
}

fn arguments<const COUNT: usize>(words: [&str; COUNT]) -> Vec<OsString> {
    words.map(OsString::from).to_vec()
}

/// Scripts look for their interpreter and for a home; prices and news from outside stay out.
fn with_environment(home: &Path, command: Vec<OsString>) -> Launch {
    let mut folder = OsString::from("HOME=");
    folder.push(home);
    let mut arguments = arguments([
        "PATH=/usr/local/bin:/usr/bin:/bin",
        "LITELLM_LOCAL_MODEL_COST_MAP=True",
    ]);
    arguments.push(folder);
    arguments.extend(command);
    Launch {
        program: "/usr/bin/env".into(),
        arguments,
        home: home.to_owned(),
    }
}
