//! Gives each visit of a view its own selections and scroll positions.
//!
//! A view can be on the stack of screens more than once. A new visit starts from the user's filters
//! and columns, so it takes the view over, and a copy waits for the return to the earlier visit.

use super::View;
use crate::state::UiState;

pub(crate) struct Page {
    pub view: Box<dyn View>,
    /// The number that identifies which entry of the navigation stack the page's view currently
    /// shows.
    visit: u64,
    /// Copies of the view as it was left in earlier entries of the navigation stack, with the
    /// numbers of those entries.
    earlier: Vec<(u64, Box<dyn View>)>,
}

impl Page {
    pub(crate) fn new(view: Box<dyn View>) -> Self {
        Self { view, visit: 0, earlier: Vec::new() }
    }

    pub(crate) fn open(&mut self, ui: &mut UiState) {
        self.earlier.retain(|(visit, _)| ui.location.leads_back_to(*visit));
        if self.visit != ui.here().number && ui.location.leads_back_to(self.visit) {
            self.earlier.push((self.visit, self.view.copy()));
        }

        self.visit = ui.here().number;
        self.view.opened(ui);
    }

    pub(crate) fn resume(&mut self, ui: &UiState) {
        self.visit = ui.here().number;
        if let Some(position) = self.earlier.iter().position(|(visit, _)| *visit == self.visit) {
            let (_, mut view) = self.earlier.swap_remove(position);
            // Carry over the latest columns and sort order. They are a preference, whichever visit
            // chose them.
            if let Some((restored, latest)) = view.table(ui).zip(self.view.table(ui)) {
                restored.arrange_like(latest);
            }
            self.view = view;
        }
        self.view.resumed(ui);
    }
}

/// `Clone` for a boxed view.
pub(crate) trait CopyView {
    fn copy(&self) -> Box<dyn View>;
}

impl<T: View + Clone + 'static> CopyView for T {
    fn copy(&self) -> Box<dyn View> {
        Box::new(self.clone())
    }
}
