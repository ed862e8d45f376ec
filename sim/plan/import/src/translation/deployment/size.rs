//! Applies `--data-size` to the settings that the models have for it.

use super::{Deployment, Kind};
use crate::Error;
use crate::drills::Request;
use firedrill_checkers::text::{data_size, ms};
use firedrill_contract::units::Bytes;
use firedrill_protocols::redis::config::settings::Memory;
use serde_json::json;

/// Memgraph's model has no rate of its own, so it gets that of a usual disk.
const DISK_PER_SECOND: u64 = 500_000_000;

impl Deployment {
    pub(crate) fn set_size(&mut self, request: &Request) -> Result<(), Error> {
        let place = match self.kind {
            Kind::Sentinel => "sentinel",
            Kind::Cluster => "cluster",
            Kind::Memgraph => "memgraph",
            Kind::Programs => return Ok(()),
        };
        if request.write_rate.is_some() && !request.real {
            let help = "give a Compose file or manifests, or raise the `rate` of a drill's workload";
            return Err(Error::Usage(format!("a model has no setting for --write-rate\n  help: {help}")));
        }
        let Some(bytes) = request.data_size.map(Bytes) else {
            self.assume_no_data(place);
            return Ok(());
        };
        let (memory, size) = (Memory { data_size: bytes, ..Memory::default() }, data_size(bytes.0));
        let (seconds, assumed) = if self.kind == Kind::Memgraph {
            self.system[place]["load"] = json!({ "data": bytes, "per_second": Bytes(DISK_PER_SECOND) });
            (
                bytes.0.div_ceil(DISK_PER_SECOND),
                format!("an instance loads its {size} at 500MB/s (`load` in deployment.json sets your rate)"),
            )
        } else {
            self.system[place]["data"]["data_size"] = json!(bytes);
            let [load, copy] = [memory.load_time(), memory.copy_time()];
            let [loads, sends] = [load, copy].map(|time| ms(time.as_secs_f64() * 1e3));
            let words = format!(
                "a node loads its {size} in {loads}, and sends them in {sends} (`load_per_second` and `copy_per_second` in deployment.json set your rates)"
            );
            ((load + (copy + load) * self.replicas.max(1)).as_secs(), words)
        };
        self.return_s = self.return_s.max(seconds);
        self.assumed.push(assumed);
        Ok(())
    }

    /// The output of `INFO` may have given the size already.
    fn assume_no_data(&mut self, place: &str) {
        let data = &self.system[place]["data"];
        let limit =
            data["maxmemory"].as_str().and_then(|it| it.parse::<Bytes>().ok()).map_or(0, |it| it.0 >> 30);
        self.assumed.extend(data["data_size"].is_null().then(|| match limit {
            0 => "an almost empty database, which loads and copies at once (`--data-size` sets yours)".to_owned(),
            _ => format!("an almost empty database, although `maxmemory` has room for {limit} GiB (`--data-size {limit}GiB` tests that)"),
        }));
    }
}
