//! One door to all models: finds a target for a route, tries again within one budget, and commits.
//!
//! The commit point is the first output of the model. Before it the gateway may switch targets
//! freely; after it a failure is given to the caller as it is, never hidden by another provider.

mod affinity;
mod attempt;
mod billing;
mod call_kind;
mod call_meters;
mod for_turns;
mod key_files;
mod redaction;
mod target;
mod token_calibration;

pub use target::TargetHealth;

use self::affinity::{Affinity, ConversationKey};
use self::call_meters::CallMeters;
use self::key_files::KeyFiles;
use crate::OFFLINE;
use crate::client_answer::{self, ClientAnswer};
use crate::client_call::ClientCall;
use crate::clock::MonotonicClock;
use crate::config::{Config, Dialect, split_target};
use crate::embedding_call::{EmbeddingAnswer, EmbeddingCall};
use crate::error::{Error, ErrorKind};
use crate::http_provider::{self, HttpProvider, ProviderHeaders};
use crate::key_reference::{KeySource, ProviderKeys, SecretResolver, SecretString};
use crate::metering_trait::{Meter, Payer, Unlimited};
use crate::offline::OfflineProvider;
use crate::provider::{OfflineEngine, Provider};
use crate::request::ModelRequest;
use crate::retry::{RetryBudget, RetryDecision, verdict};
use crate::stream::ReplyStream;
use aiex_redaction::SecretScanner;
use futures_util::future::{self, BoxFuture, Either};
use futures_util::{FutureExt, StreamExt};
use redaction::Redactor;
use secrecy::ExposeSecret as _;
use std::collections::{BTreeMap, HashMap};
use std::pin::pin;
use std::sync::{Arc, Mutex};
use target::{ProviderPace, Target, lock};

/// A name people can ask for.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ModelRoute {
    pub model: String,
    /// `provider/model`, in order of preference.
    pub targets: Vec<String>,
    /// What its models read at once and say at most, where the configuration tells.
    pub window_tokens: Option<u64>,
    pub output_tokens: Option<u64>,
}

/// Calls models by route. Cheap to clone; clones share breakers, pauses and retries.
#[derive(Clone)]
pub struct Gateway {
    inner: Arc<GatewayState>,
    meter: Arc<dyn Meter>,
}

struct GatewayState {
    config: Config,
    routes: Vec<ModelRoute>,
    default_model: String,
    targets: HashMap<String, Arc<Target>>,
    retries: Mutex<RetryBudget>,
    affinity: Affinity,
    clock: MonotonicClock,
    keys: ProviderKeys,
    redactor: Redactor,
    key_files: KeyFiles,
    /// The redactor's scanner without the keys of files: a token that is renewed every hour must not pile up in it.
    lasting_scanner: Mutex<SecretScanner>,
}

impl std::fmt::Debug for Gateway {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Gateway")
            .field("routes", &self.inner.routes)
            .finish_non_exhaustive()
    }
}

impl Gateway {
    /// Builds the providers of `config`. Sends nothing; resolves every key once.
    ///
    /// # Errors
    /// [`ErrorKind::Config`] with the path of the wrong setting.
    pub fn new(
        config: Config,
        offline: Arc<dyn OfflineEngine>,
        secrets: &dyn SecretResolver,
    ) -> Result<Self, Error> {
        config.check()?;
        let keys = ProviderKeys::default();
        let mut fixed_keys = Vec::new();
        let mut key_files = KeyFiles::default();
        let mut clients: [Option<reqwest::Client>; 2] = [None, None];
        let mut providers: Vec<Arc<dyn Provider>> = Vec::with_capacity(config.provider.len() + 1);
        for (index, options) in config.provider.iter().enumerate() {
            if options.dialect == Dialect::Offline {
                providers.push(Arc::new(OfflineProvider::new(
                    &options.name,
                    Arc::clone(&offline),
                )));
                continue;
            }
            let headers =
                ProviderHeaders::of(options, &format!("llm.provider[{index}]"), secrets, &keys)?;
            for source in headers.secrets() {
                match source {
                    KeySource::Fixed(key) => fixed_keys.push(key.clone()),
                    KeySource::File(file) => {
                        fixed_keys.push(file.key());
                        key_files
                            .files
                            .push((options.name.clone(), Arc::clone(file)));
                    }
                    KeySource::Cluster { .. } => {}
                }
            }
            let loopback = http_provider::is_loopback(&options.base_url);
            let client = match &mut clients[usize::from(loopback)] {
                Some(client) => client.clone(),
                none => none
                    .insert(http_provider::client(&config.timeouts, loopback)?)
                    .clone(),
            };
            let timeouts = options.timeouts.over(&config.timeouts);
            let provider = HttpProvider::new(options.clone(), headers, timeouts, client)?;
            providers.push(Arc::new(provider));
        }
        if !providers.iter().any(|provider| provider.name() == OFFLINE) {
            providers.push(Arc::new(OfflineProvider::new(OFFLINE, offline)));
        }
        Self::assembled(config, providers, keys, key_files)
            .inspect(|gateway| gateway.hide(fixed_keys.iter()))
    }

    /// Builds a gateway over providers made elsewhere, for tests and embedding. Routes, limits and
    /// the pace of each provider still come from `config`.
    ///
    /// # Errors
    /// [`ErrorKind::Config`] when a route names a provider that is not there.
    pub fn with_providers(
        config: Config,
        providers: Vec<Arc<dyn Provider>>,
    ) -> Result<Self, Error> {
        Self::assembled(
            config,
            providers,
            ProviderKeys::default(),
            KeyFiles::default(),
        )
    }

    fn assembled(
        config: Config,
        providers: Vec<Arc<dyn Provider>>,
        keys: ProviderKeys,
        key_files: KeyFiles,
    ) -> Result<Self, Error> {
        let mut routes: Vec<ModelRoute> = config
            .route
            .iter()
            .map(|route| ModelRoute {
                model: route.model.clone(),
                targets: route.targets.clone(),
                window_tokens: route.window_tokens,
                output_tokens: route.output_tokens,
            })
            .collect();
        let has_offline = providers.iter().any(|provider| provider.name() == OFFLINE);
        if has_offline && !routes.iter().any(|route| route.model == OFFLINE) {
            let targets = vec![format!("{OFFLINE}/{OFFLINE}")];
            routes.push(ModelRoute {
                model: OFFLINE.to_owned(),
                targets,
                ..ModelRoute::default()
            });
        }
        let first = routes.first().map(|route| route.model.clone());
        let default_model = config.default_model.clone().or(first).unwrap_or_default();
        let targets = build_targets(&config, &routes, &providers)?;
        let retries = Mutex::new(RetryBudget::new(&config.retry));
        let clock = MonotonicClock::start();
        let scanner = SecretScanner::new(&config.redaction)
            .map_err(|error| Error::config("llm.redaction.patterns", error.to_string()))?;
        let inner = GatewayState {
            redactor: Redactor::new(scanner.clone()),
            lasting_scanner: Mutex::new(scanner),
            key_files,
            config,
            routes,
            default_model,
            targets,
            retries,
            affinity: Affinity::default(),
            clock,
            keys,
        };
        Ok(Self {
            inner: Arc::new(inner),
            meter: Arc::new(Unlimited),
        })
    }

    /// Sends nothing from now on that `meter` has not admitted. What was cloned before stays unlimited.
    #[must_use]
    pub fn metered_by(mut self, meter: Arc<dyn Meter>) -> Self {
        self.meter = meter;
        self
    }

    /// Reads `file:` keys again with `reader`, which may block: at most once a second while calls are made, and when a
    /// provider refuses a key. The first reader stays.
    pub fn reload_key_files_with(&self, reader: impl SecretResolver + Send + Sync + 'static) {
        self.inner.key_files.reader.get_or_init(|| Box::new(reader));
    }

    /// Returns the health of the route's targets that this node has asked.
    pub fn health(&self, route: &ModelRoute) -> Vec<TargetHealth> {
        let now_ms = self.inner.clock.now_ms();
        let health = |name| self.inner.targets.get(name)?.health(now_ms);
        route.targets.iter().filter_map(health).collect()
    }

    /// Makes the placeholders of secrets with this key, which all nodes share.
    pub fn set_placeholder_key(&self, key: [u8; 32]) {
        self.inner.change_scanner(|scanner| scanner.set_key(key));
    }

    /// Keeps the key of one provider out of every request.
    fn hide<'a>(&self, keys: impl Iterator<Item = &'a SecretString>) {
        self.inner
            .change_scanner(|scanner| keys.for_each(|key| scanner.know(key.expose_secret())));
    }

    /// The targets of a route that the payer may ask.
    fn targets_for(
        &self,
        model: &str,
        payer: &Payer,
    ) -> Result<(Vec<Arc<Target>>, CallMeters<'_>), Error> {
        let mut targets = self.inner.targets_of(model)?;
        let meters = CallMeters::permit(&*self.meter, payer, &mut targets)
            .inspect_err(|error| self.meter.failed(payer, model, error))?;
        Ok((targets, meters))
    }

    /// Every route, in the order of the configuration; `offline` last unless configured.
    pub fn models(&self) -> &[ModelRoute] {
        &self.inner.routes
    }

    /// The route of requests that name none.
    pub fn default_model(&self) -> &str {
        &self.inner.default_model
    }

    /// Takes in the keys that the cluster keeps: the next call of a provider with `key = "cluster:NAME"` uses them. A target
    /// that rests because its key was refused is asked again at once.
    pub fn learn_keys(&self, keys: BTreeMap<String, SecretString>) {
        self.hide(keys.values());
        for name in self.inner.keys.replace(keys) {
            let targets = self.inner.targets.values();
            targets
                .filter(|target| target.provider.uses_key(&name))
                .for_each(|target| target.resume());
        }
    }

    /// Asks a model. Returns at the commit point, with a stream that begins with its first output.
    /// An empty `request.model` means [`Self::default_model`].
    ///
    /// Dropping the future or the stream cancels the call. The stream ends after
    /// [`crate::StreamEvent::Finished`] or after its first error, never without one of them.
    ///
    /// # Errors
    /// The last failure, once no target and no budget is left; [`ErrorKind::RateLimited`] or
    /// [`ErrorKind::Unavailable`] with the true wait when every target rests longer than
    /// `llm.retry.wait_max_ms`; [`ErrorKind::Budget`] when a limit of ours is reached.
    pub async fn call(&self, mut request: ModelRequest) -> Result<ReplyStream, Error> {
        if request.model.is_empty() {
            request.model.clone_from(&self.inner.default_model);
        }
        let (targets, meters) = self.targets_for(&request.model, &request.payer)?;
        if targets.len() < 2 {
            let answer = attempt::run(&self.inner, &meters, targets, &request).await?;
            return Ok(answer.steps);
        }
        let first = targets[0].name.clone();
        let (conversation, affinity) = (ConversationKey::of(&request), &self.inner.affinity);
        let targets = affinity.order(conversation, targets, self.inner.clock.now_ms());
        let answer = attempt::run(&self.inner, &meters, targets, &request).await?;
        let now_ms = self.inner.clock.now_ms();
        affinity.answered(conversation, &first, &answer.target.name, now_ms);
        Ok(answer.steps)
    }

    /// Passes on what somebody's own tool asks, and answers in its dialect: untouched where the provider speaks
    /// that dialect, translated elsewhere. Returns at the commit point, as [`Self::call`] does.
    ///
    /// Dropping the future or the answer cancels the call. An answer that breaks off behind the commit point ends
    /// with an error in the client's dialect, never with another provider's words.
    ///
    /// # Errors
    /// As [`Self::call`], and [`ErrorKind::Unsupported`] with the field when no target can carry the request.
    /// `aiex_dialect::Refusal::from` says any of them to the client.
    pub async fn pass(&self, call: ClientCall) -> Result<ClientAnswer, Error> {
        self.pass_until(call, future::pending().boxed()).await
    }

    /// As [`Self::pass`], until `ended` resolves: what it says is then the last thing that the client is told.
    ///
    /// # Errors
    /// As [`Self::pass`], and what `ended` says.
    pub async fn pass_until(
        &self,
        call: ClientCall,
        ended: BoxFuture<'static, Error>,
    ) -> Result<ClientAnswer, Error> {
        let (targets, meters) = self.targets_for(call.model(), &call.payer)?;
        let asked = attempt::run(&self.inner, &meters, targets, &call);
        let (committed, ended) = match future::select(pin!(asked), ended).await {
            Either::Left((answered, ended)) => (answered?, ended),
            Either::Right((error, _)) => return Err(error.billed()),
        };
        let steps = client_answer::broken_off(committed.steps, ended);
        let answer = client_answer::answer(&call, committed.target.name.clone(), steps).await?;
        Ok(ClientAnswer {
            added_output_limit: committed.added_output_limit,
            ..answer
        })
    }

    /// Gives the vectors of somebody's texts, from the first target of the route that has embeddings.
    ///
    /// # Errors
    /// As [`Self::pass`].
    pub async fn embed(&self, call: &EmbeddingCall) -> Result<EmbeddingAnswer, Error> {
        let (targets, meters) = self.targets_for(&call.model, &call.payer)?;
        let mut answer = attempt::run(&self.inner, &meters, targets, call).await?;
        let none = || {
            Error::new(
                ErrorKind::Cut,
                "the provider's response ended before any output",
            )
        };
        answer.steps.next().await.ok_or_else(none)?
    }

    /// Counts the tokens that the first target of the route would read of a call: exactly where its provider does
    /// that, else as its answers have taught so far.
    ///
    /// # Errors
    /// [`ErrorKind::UnknownModel`], and what the provider finds wrong with the request.
    pub async fn count_input(&self, call: &ClientCall) -> Result<u64, Error> {
        let (targets, meters) = self.targets_for(call.model(), &call.payer)?;
        let Some(target) = targets.first() else {
            return Ok(call.input_tokens());
        };
        let [expected, _] = target.token_scale.expected([call.input_tokens(), 0]);
        let (wait_ms, _) = target.wait(self.inner.clock.now_ms());
        if wait_ms > 0 {
            return Ok(expected);
        }
        let redacted = self.inner.redactor.for_target(target, call)?;
        meters
            .of(target)
            .announce(redacted.intent(&target.name))
            .await?;
        match target
            .provider
            .count_input(&target.model, &redacted.call)
            .await
        {
            Ok(counted) => Ok(counted.unwrap_or(expected)),
            Err(error) if verdict(&error) == RetryDecision::GiveUp => Err(error),
            Err(error) => {
                tracing::debug!(target = %target.name, code = error.code(), "the provider could not count the tokens; using an estimate");
                Ok(expected)
            }
        }
    }
}

impl GatewayState {
    /// Changes the lasting scanner, and gives the redactor a copy that also knows the current keys of files.
    fn change_scanner(&self, change: impl FnOnce(&mut SecretScanner)) {
        let mut lasting = lock(&self.lasting_scanner);
        change(&mut lasting);
        let mut scanner = lasting.clone();
        self.key_files
            .keys()
            .for_each(|key| scanner.know(key.expose_secret()));
        *lock(&self.redactor.scanner) = Arc::new(scanner);
    }

    fn targets_of(&self, model: &str) -> Result<Vec<Arc<Target>>, Error> {
        let route = self.routes.iter().find(|route| route.model == model);
        let route = route.ok_or_else(|| {
            let message = format!("there is no model {:?}", crate::error::excerpt(model));
            Error::new(ErrorKind::UnknownModel, message)
        })?;
        let targets = route.targets.iter();
        let targets = targets.filter_map(|name| self.targets.get(name));
        Ok(targets.map(Arc::clone).collect())
    }
}

fn build_targets(
    config: &Config,
    routes: &[ModelRoute],
    providers: &[Arc<dyn Provider>],
) -> Result<HashMap<String, Arc<Target>>, Error> {
    let mut paces: HashMap<&str, Arc<ProviderPace>> = HashMap::new();
    let mut targets = HashMap::new();
    for name in routes.iter().flat_map(|route| &route.targets) {
        let found = split_target(name).and_then(|(provider, model)| {
            Some((
                providers.iter().find(|it| it.name() == provider)?,
                provider,
                model,
            ))
        });
        let Some((provider, provider_name, model)) = found else {
            return Err(Error::config(
                "llm.route",
                format!("the provider of target {name:?} is not configured"),
            ));
        };
        if targets.contains_key(name) {
            continue;
        }
        let pace = paces.entry(provider_name).or_insert_with(|| {
            let options = config.provider.iter().find(|it| it.name == provider_name);
            Arc::new(ProviderPace::new(
                options.and_then(|it| it.requests_per_minute),
            ))
        });
        let options = config.provider.iter().find(|it| it.name == provider_name);
        let own = options.map(|it| it.timeouts.clone()).unwrap_or_default();
        let target = Target::new(
            name.clone(),
            model.to_owned(),
            Arc::clone(provider),
            Arc::clone(pace),
            config.breaker.clone(),
            own.over(&config.timeouts),
        );
        targets.insert(name.clone(), Arc::new(target));
    }
    Ok(targets)
}

#[cfg(test)]
mod tests;
