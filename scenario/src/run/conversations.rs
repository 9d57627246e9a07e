//! Decides what the nodes of a run capture, and publishes the conversations that are on the stage or that the user looks at.

use super::backend::NodeAction;
use super::runner::ScenarioRunner;
use crate::limits::CAPTURED_NODES;
use crate::preset::PanelKind;
use crate::state::ConversationReader;
use rumormill_node::capture::Scope;
use std::collections::BTreeSet;
use web_time::Instant;

#[derive(Default)]
pub(super) struct Conversations {
    /// The links that the preset's stage shows: a node and its peer.
    links: BTreeSet<(u32, u32)>,
    /// Nobody knows in advance which nodes will take part in the punch that the stage shows.
    shows_punch: bool,
    on_stage: Vec<ConversationReader>,
    /// The one that the user looks at, and when it was last read.
    chosen: Option<(ConversationReader, Instant)>,
}

impl ScenarioRunner<'_> {
    /// Call it before any node starts.
    pub(super) fn prepare_conversations(&mut self) {
        if !self.listener.follows_expectations() {
            return;
        }

        let Some(staging) = &self.story.staging else { return };
        self.conversations.shows_punch = staging.ever_shows(PanelKind::Punch);
        self.conversations.links = staging.conversations().collect();
        for &(node, peer) in &self.conversations.links {
            let reader = self.backend.id(peer).map(|id| ConversationReader::on_stage(node, id.to_string()));
            self.conversations.on_stage.extend(reader);
        }
    }

    /// Tells a node that is about to start what to capture.
    pub(super) fn prepare_capture(&mut self, node: u32) {
        let links = self.conversations.links.iter().filter(|(own, _)| *own == node);
        let peers: Vec<_> = links.filter_map(|(_, peer)| self.backend.id(*peer)).collect();
        let scope = match self.settings.is_inspectable || self.conversations.shows_punch {
            true if self.count <= CAPTURED_NODES => Scope::All,
            false if peers.is_empty() => return,
            _ => Scope::Peers(peers),
        };
        // Only a start can fail.
        let _ = self.backend.control(node, NodeAction::Capture(scope));
    }

    /// The user looks at the conversation of a node with a peer, or at none.
    pub(super) fn choose_conversation(&mut self, link: Option<&(u32, String)>) {
        if let Some((reader, _)) = self.conversations.chosen.take()
            && let Ok(peer) = reader.peer().parse()
        {
            let _ = self.backend.control(reader.node(), NodeAction::ReleaseCapture(peer));
        }

        let Some((node, peer)) = link else { return };
        let is_on_stage = self.conversations.on_stage.iter().any(|reader| reader.node() == *node && reader.peer() == peer);
        if !is_on_stage {
            self.read_chosen(ConversationReader::new(*node, peer.clone()));
        }
    }

    /// It goes by real time, because it is only for the screen.
    pub(super) fn publish_chosen_conversation(&mut self) {
        if let Some((reader, _)) = self.conversations.chosen.take_if(|(_, read)| read.elapsed() >= ConversationReader::INTERVAL) {
            self.read_chosen(reader);
        }
    }

    fn read_chosen(&mut self, mut reader: ConversationReader) {
        let node = reader.node();
        if let Some(news) = reader.poll(|query| self.backend.captured(node, query)) {
            self.listener.control(self.now(), news);
        }
        self.conversations.chosen = Some((reader, Instant::now()));
    }

    /// It goes by the time of the run, so that recordings of one seed are equal.
    pub(super) fn publish_stage_conversations(&mut self) {
        let now = self.now();
        for reader in &mut self.conversations.on_stage {
            let node = reader.node();
            // A node that has yet to join has said nothing so far, which is no error.
            if let Some(news) = reader.poll(|query| Some(self.backend.captured(node, query).unwrap_or_default())) {
                self.listener.control(now, news);
            }
        }
    }
}
