//! Who is in which teams, kept in the cluster's registry.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use aiex_coordinator::{Handle, RegistryEntry};

use crate::price_book::{request_id, text};
use crate::{Budgets, Error};

/// Namespace of each user's first team, which every release reads: the user is the key, the team the value.
const FIRST: &str = "teams";
/// Namespace of further teams: the key is the user, a zero byte and the team; the value is the team.
const FURTHER: &str = "teams-further";

/// A team and who is in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Team {
    /// Its name.
    pub name: String,
    /// Users.
    pub members: BTreeSet<String>,
}

/// The teams of every user, by [`folded_user`].
#[derive(Debug, Default)]
pub struct Memberships(BTreeMap<String, Vec<TeamEntry>>);

#[derive(Debug)]
struct TeamEntry {
    namespace: &'static str,
    key: Vec<u8>,
    /// As it was written.
    user: String,
    team: String,
}

/// Returns the form in which users are compared: an email address in lower case, any other name as it is.
pub fn folded_user(user: &str) -> Cow<'_, str> {
    if user.contains('@') {
        Cow::Owned(user.to_lowercase())
    } else {
        Cow::Borrowed(user)
    }
}

impl Memberships {
    /// Reads this node's copy.
    ///
    /// # Errors
    /// [`Error::Cluster`].
    pub async fn local(cluster: &Handle) -> Result<Self, Error> {
        let first = cluster.registry_list_local(FIRST).await?;
        Ok(Self::new(
            first,
            cluster.registry_list_local(FURTHER).await?,
        ))
    }

    /// True when nobody is in a team.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns a user's teams, beginning with the one that usage is reported under.
    pub fn teams_of<'a>(&'a self, user: &str) -> impl Iterator<Item = &'a str> + use<'a> {
        self.entries(user).iter().map(|entry| entry.team.as_str())
    }

    async fn current(cluster: &Handle) -> Result<Self, Error> {
        let first = cluster.registry_list(FIRST).await?;
        Ok(Self::new(first, cluster.registry_list(FURTHER).await?))
    }

    fn new(first: Vec<RegistryEntry>, further: Vec<RegistryEntry>) -> Self {
        let mut all = Self::default();
        for (namespace, entries) in [(FIRST, first), (FURTHER, further)] {
            for RegistryEntry { key, value, .. } in entries {
                let suffix = if namespace == FIRST {
                    0
                } else {
                    value.len() + 1
                };
                let user = text(&key[..key.len().saturating_sub(suffix)]);
                let of_user = all.0.entry(folded_user(&user).into_owned()).or_default();
                of_user.push(TeamEntry {
                    namespace,
                    key,
                    user,
                    team: text(&value),
                });
            }
        }
        all
    }

    fn entries(&self, user: &str) -> &[TeamEntry] {
        self.0.get(&*folded_user(user)).map_or(&[], Vec::as_slice)
    }
}

impl Budgets {
    /// Puts a user into this team and no other, or with `None` into none.
    ///
    /// # Errors
    /// [`Error::Cluster`].
    pub async fn set_team(&self, user: &str, team: Option<&str>) -> Result<(), Error> {
        if let Some(team) = team {
            self.inner
                .cluster
                .registry_put(FIRST, user.as_bytes(), None, team.as_bytes(), &request_id())
                .await?;
        }
        self.remove_entries(user, |it| {
            team.is_none() || it.namespace == FURTHER || it.user != user
        })
        .await
    }

    /// Makes `team` a user's first team, and takes the user out of the rest of `managed`. Other teams stay, unless the
    /// cluster may have nodes that know one team only.
    ///
    /// # Errors
    /// [`Error::Cluster`].
    pub async fn set_managed_team(
        &self,
        user: &str,
        team: Option<&str>,
        managed: &[&str],
    ) -> Result<(), Error> {
        let is_managed = |entry: &TeamEntry| managed.contains(&entry.team.as_str());
        let Some(team) = team else {
            return self.remove_entries(user, is_managed).await;
        };
        if !self.is_upgraded() {
            return self.set_team(user, Some(team)).await;
        }
        let cluster = &self.inner.cluster;
        let known = Memberships::current(cluster).await?;
        // Before the first team is overwritten, so that its budgets and rules bind without a gap.
        for entry in known.entries(user) {
            if entry.namespace == FIRST && !is_managed(entry) {
                self.put_further(user, &entry.team).await?;
            }
        }
        cluster
            .registry_put(FIRST, user.as_bytes(), None, team.as_bytes(), &request_id())
            .await?;
        self.remove_entries(user, |entry| {
            if entry.namespace == FIRST {
                entry.user != user
            } else {
                is_managed(entry)
            }
        })
        .await
    }

    /// Adds a user to a team. While the cluster may have nodes that know one team only, the user leaves the other.
    ///
    /// # Errors
    /// [`Error::Cluster`].
    pub async fn join_team(&self, user: &str, team: &str) -> Result<(), Error> {
        if !self.is_upgraded() {
            return self.set_team(user, Some(team)).await;
        }
        let cluster = &self.inner.cluster;
        let known = Memberships::current(cluster).await?;
        if known.teams_of(user).any(|it| it == team) {
            return Ok(());
        }
        if known.entries(user).is_empty() {
            match cluster
                .registry_put(
                    FIRST,
                    user.as_bytes(),
                    Some(0),
                    team.as_bytes(),
                    &request_id(),
                )
                .await
            {
                Ok(_) => return Ok(()),
                Err(aiex_coordinator::Error::VersionMismatch { .. }) => {}
                Err(error) => return Err(error.into()),
            }
        }
        self.put_further(user, team).await
    }

    /// Takes a user out of one team.
    ///
    /// # Errors
    /// [`Error::Cluster`].
    pub async fn leave_team(&self, user: &str, team: &str) -> Result<(), Error> {
        self.remove_entries(user, |it| it.team == team).await
    }

    /// Returns every team that has members, by name.
    ///
    /// # Errors
    /// [`Error::Cluster`].
    pub async fn teams(&self) -> Result<Vec<Team>, Error> {
        let mut teams: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for entry in Memberships::current(&self.inner.cluster)
            .await?
            .0
            .into_values()
            .flatten()
        {
            teams.entry(entry.team).or_default().insert(entry.user);
        }
        let team = |(name, members)| Team { name, members };
        Ok(teams.into_iter().map(team).collect())
    }

    async fn put_further(&self, user: &str, team: &str) -> Result<(), Error> {
        let key = format!("{user}\0{team}");
        self.inner
            .cluster
            .registry_put(
                FURTHER,
                key.as_bytes(),
                None,
                team.as_bytes(),
                &request_id(),
            )
            .await?;
        Ok(())
    }

    async fn remove_entries(
        &self,
        user: &str,
        goes: impl Fn(&TeamEntry) -> bool,
    ) -> Result<(), Error> {
        let cluster = &self.inner.cluster;
        for entry in Memberships::current(cluster).await?.entries(user) {
            if goes(entry) {
                cluster
                    .registry_delete(entry.namespace, &entry.key, None, &request_id())
                    .await?;
            }
        }
        Ok(())
    }
}
