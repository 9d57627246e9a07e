//! The settings of a preset that its figures depend on.

use super::AdversaryScope;
use crate::preset::Plan;
use std::time::Duration;

#[derive(Clone, Copy, Default)]
pub(super) struct PlanSettings {
    pub block_time: Duration,
    pub block_size: u64,
    pub streams: u64,
    pub regions: u64,
    /// The highest latency of any link.
    pub latency: Duration,
    /// The adversaries that the preset's notes and expectations speak of.
    pub adversaries: AdversaryScope,
}

impl PlanSettings {
    pub(super) fn new(plan: &Plan) -> Self {
        Self {
            block_time: plan.block_time,
            block_size: plan.block_size.into(),
            streams: plan.streams as u64,
            regions: plan.regions.len() as u64,
            latency: plan.links.values().map(|link| link.latency).max().unwrap_or_default(),
            adversaries: if plan.adversaries.is_empty() {
                AdversaryScope::All
            } else {
                AdversaryScope::Listed
            },
        }
    }
}
