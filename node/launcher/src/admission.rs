//! Which queued sessions get a worker: teams in turn, and within a team the oldest first. Pure.

use crate::{Config, RowStage, WorkerRow};

const TEAMS_REMEMBERED_MAX: usize = 1_024;

/// The places of the rows to admit. `served` has the teams in the order of their last admissions, and is kept up.
pub fn admitted(rows: &[&WorkerRow], config: &Config, served: &mut Vec<String>) -> Vec<usize> {
    let mut running = Vec::from_iter(rows.iter().filter(|it| it.has_room()).map(|it| &it.team));
    let mut chosen = Vec::new();
    while running.len() < config.running_max {
        let ranked = rows
            .iter()
            .enumerate()
            .filter(|(place, row)| row.stage == RowStage::Queued && !chosen.contains(place))
            .map(|(place, row)| {
                let of_team = running.iter().filter(|it| ***it == row.team).count();
                (
                    of_team,
                    served.iter().position(|it| *it == row.team),
                    row.asked_unix_ms,
                    place,
                )
            });
        let Some((.., place)) = ranked.filter(|it| it.0 < config.team_running_max).min() else {
            break;
        };
        let team = &rows[place].team;
        served.retain(|it| it != team);
        served.push(team.clone());
        running.push(team);
        chosen.push(place);
    }
    served.drain(..served.len().saturating_sub(TEAMS_REMEMBERED_MAX));
    chosen
}
