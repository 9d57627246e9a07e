//! Decides which messages the nodes of a run capture, and publishes the *conversations* (the
//! messages on one link) that are on the stage or that the user looks at.

use super::audience::Audience;
use super::backend::NodeAction;
use super::cluster::Cluster;
use crate::limits::CAPTURED_NODES;
use crate::preset::PanelKind;
use crate::state::ConversationReader;
use rumormill_node::capture::Scope;
use std::collections::BTreeSet;
use web_time::Instant;

#[derive(Default)]
pub(super) struct Conversations {
    /// Whether a dashboard or an RPC server can ask for the messages on any link.
    is_inspectable: bool,
    /// The links whose messages the preset's stage shows, each as a node and its peer.
    links: BTreeSet<(u32, u32)>,
    /// Whether the stage shows a hole punch. All links are then captured, because nobody knows in
    /// advance which nodes will take part.
    shows_punch: bool,
    on_stage: Vec<ConversationReader>,
    /// The reader for the link whose messages the user is looking at, and when it was last polled.
    chosen: Option<(ConversationReader, Instant)>,
}

impl Conversations {
    pub(super) fn new(is_inspectable: bool) -> Self {
        Self { is_inspectable, ..Self::default() }
    }

    /// Sets up readers for the links whose messages the stage shows. Call it before any node
    /// starts, if somebody can see the stage.
    pub(super) fn prepare_stage(&mut self, cluster: &Cluster<'_>) {
        let Some(staging) = &cluster.story.staging else { return };
        self.shows_punch = staging.ever_shows(PanelKind::Punch);
        self.links = staging.conversations().collect();
        for &(node, peer) in &self.links {
            let reader = cluster
                .backend
                .id(peer)
                .map(|id| ConversationReader::on_stage(node, id.to_string()));
            self.on_stage.extend(reader);
        }
    }

    /// Tells a node that is about to start which of its links to capture messages on.
    pub(super) fn prepare_capture(&self, cluster: &mut Cluster<'_>, node: u32) {
        let links = self.links.iter().filter(|(own, _)| *own == node);
        let peers: Vec<_> = links.filter_map(|(_, peer)| cluster.backend.id(*peer)).collect();
        let may_need_any_link = self.is_inspectable || self.shows_punch;
        if !may_need_any_link && peers.is_empty() {
            return;
        }

        // A large cluster can't afford to capture every link.
        let captures_all = may_need_any_link && cluster.count <= CAPTURED_NODES;
        let scope = if captures_all { Scope::All } else { Scope::Peers(peers) };
        // The result is ignored, because only starting a node can fail.
        let _ = cluster.backend.control(node, NodeAction::Capture(scope));
    }

    /// Starts following the messages between the node and peer that the user has chosen, in place
    /// of any earlier choice. `None` stops following.
    pub(super) fn choose(
        &mut self,
        cluster: &mut Cluster<'_>,
        audience: &Audience,
        link: Option<&(u32, String)>,
    ) {
        if let Some((reader, _)) = self.chosen.take()
            && let Ok(peer) = reader.peer().parse()
        {
            let _ = cluster.backend.control(reader.node(), NodeAction::ReleaseCapture(peer));
        }

        let Some((node, peer)) = link else { return };
        let is_on_stage =
            self.on_stage.iter().any(|reader| reader.node() == *node && reader.peer() == peer);
        if !is_on_stage {
            self.read_chosen(cluster, audience, ConversationReader::new(*node, peer.clone()));
        }
    }

    /// Publishes new messages on the link that the user is looking at. It polls by real time,
    /// because they are only for the screen.
    pub(super) fn publish_chosen(&mut self, cluster: &mut Cluster<'_>, audience: &Audience) {
        if let Some((reader, _)) =
            self.chosen.take_if(|(_, read)| read.elapsed() >= ConversationReader::INTERVAL)
        {
            self.read_chosen(cluster, audience, reader);
        }
    }

    fn read_chosen(
        &mut self,
        cluster: &mut Cluster<'_>,
        audience: &Audience,
        mut reader: ConversationReader,
    ) {
        let node = reader.node();
        if let Some(news) = reader.poll(|query| cluster.backend.captured(node, query)) {
            audience.publish(cluster.now(), news);
        }
        self.chosen = Some((reader, Instant::now()));
    }

    /// Publishes new messages on the links that the preset's stage shows. Polling follows the run's
    /// time, so that recordings with the same seed are identical.
    pub(super) fn publish_on_stage(&mut self, cluster: &mut Cluster<'_>, audience: &Audience) {
        let now = cluster.now();
        for reader in &mut self.on_stage {
            let node = reader.node();
            // A node that has yet to join has said nothing so far, which is no error.
            if let Some(news) =
                reader.poll(|query| Some(cluster.backend.captured(node, query).unwrap_or_default()))
            {
                audience.publish(now, news);
            }
        }
    }
}
