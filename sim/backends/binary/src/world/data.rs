//! Starts to charge for data when the run begins, and reports the containers that run out of memory.

use super::BinaryWorld;
use firedrill_checkers::record::NodeClass;
use firedrill_checkers::record::data::{DataUse, Limit};

impl BinaryWorld {
    pub(super) fn begin_costs(&mut self) {
        if self.shared.real_time.is_none() {
            let data =
                self.programs.keys().filter(|node| self.shared.members[**node].class == NodeClass::Data);
            self.report.data.files = data.map(|node| self.shared.linux.written_bytes(*node)).max();
        }
        self.shared.linux.begin_costs();
    }

    pub(super) fn data_use(&self) -> DataUse {
        let mut used = self.shared.linux.data_use();
        used.files = self.report.data.files;
        used.out_of_memory = self.report.data.out_of_memory.clone();
        used
    }

    /// A restart may bring the server back without its data, so a deployment that this strikes before the run is not tested.
    pub(super) fn ran_out_of_memory(&mut self, node: usize, program: &str, used: u64, limit: u64) {
        let used = used.div_ceil(1 << 20);
        let limit = limit >> 20;
        let what = format!(
            "ran out of memory: it held at least {used} MiB, and its limit is {limit} MiB, so Linux killed {program}"
        );
        let member = self.shared.members[node].name.clone();
        if !self.has_begun {
            self.fail(node, &format!("{what}. Raise the limit, or give it less data"));
        } else if self.report.data.out_of_memory.iter().all(|it| it.member != member) {
            let kill = Limit {
                text: format!("At {:.1} s, {member} {what}", self.shared.now().as_ms() / 1e3),
                kind: "out-of-memory".to_owned(),
                member,
                ..Limit::default()
            };
            self.report.data.out_of_memory.push(kill);
        }
    }
}
