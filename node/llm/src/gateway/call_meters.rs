//! Which targets one call may ask, and who admits its attempts at each.

use super::target::Target;
use crate::error::Error;
use crate::metering_trait::{Meter, Payer, Unlimited};
use std::sync::Arc;

pub(super) struct CallMeters<'a> {
    pub(super) usual: &'a dyn Meter,
    /// What [`Meter::permit`] returned.
    permitted: Vec<(Arc<Target>, Box<dyn Meter>)>,
}

impl<'a> CallMeters<'a> {
    /// Leaves out the targets that `payer` may not ask; fails when that leaves none.
    pub(super) fn permit(
        meter: &'a dyn Meter,
        payer: &Payer,
        targets: &mut Vec<Arc<Target>>,
    ) -> Result<Self, Error> {
        let (mut permitted, mut refusal) = (Vec::new(), None);
        targets.retain(|target| {
            !target.provider.is_metered()
                || meter
                    .permit(payer, &target.name)
                    .map(|own| permitted.extend(own.map(|own| (Arc::clone(target), own))))
                    .map_err(|error| refusal = Some(error))
                    .is_ok()
        });
        let meters = Self {
            usual: meter,
            permitted,
        };
        refusal
            .filter(|_| targets.is_empty())
            .map_or(Ok(meters), Err)
    }

    pub(super) fn of(&self, target: &Arc<Target>) -> &dyn Meter {
        if !target.provider.is_metered() {
            return &Unlimited;
        }
        let own = self
            .permitted
            .iter()
            .find(|(known, _)| Arc::ptr_eq(known, target));
        own.map_or(self.usual, |(_, own)| &**own)
    }
}
