//! The fields of a pod's volumes.

use super::{List, ValueSource, views};
use serde_json::Value;

views! {
    Volume {
        name: &'a str = ["name"],
        claim: Option<&'a str> = ["persistentVolumeClaim", "claimName"],
        has_read_only_claim: bool = ["persistentVolumeClaim", "readOnly"],
        ephemeral: Option<&'a Value> = ["ephemeral"],
        empty_dir: Option<&'a Value> = ["emptyDir"],
        medium: &'a str = ["emptyDir", "medium"],
        size_limit: &'a Value = ["emptyDir", "sizeLimit"],
        host_path: Option<&'a str> = ["hostPath", "path"],
        projected: Option<Files<'a>> = ["projected"],
        projections: List<'a, Projection<'a>> = ["projected", "sources"],
        own_projection: Projection<'a> = [],
    }

    /// A volume that shows one object of the API, or one source of a projected volume.
    Projection {
        config_map: Option<Files<'a>> = ["configMap"],
        secret: Option<Files<'a>> = ["secret"],
        downward_api: Option<Files<'a>> = ["downwardAPI"],
        token: Option<Token<'a>> = ["serviceAccountToken"],
    }

    Files {
        reference: Reference<'a> = [],
        default_mode: Option<u64> = ["defaultMode"],
        /// Without items, each key of a ConfigMap or a Secret becomes a file.
        items: List<'a, File<'a>> = ["items"],
    }

    File {
        path: &'a str = ["path"],
        mode: Option<u64> = ["mode"],
        key: &'a str = ["key"],
        source: ValueSource<'a> = [],
    }

    Token {
        file: File<'a> = [],
        audience: Option<&'a str> = ["audience"],
        expiration_seconds: Option<u64> = ["expirationSeconds"],
    }

    /// Names a ConfigMap or a Secret. For a variable, it also names one of the keys.
    Reference {
        name: &'a str = ["name"],
        /// A volume of the kind `secret` has this in the place of `name`.
        secret_name: Option<&'a str> = ["secretName"],
        key: &'a str = ["key"],
        is_optional: bool = ["optional"],
    }
}

impl<'a> Volume<'a> {
    /// Returns `None` unless the kubelet writes the files of this volume.
    pub(crate) fn files(self) -> Option<Files<'a>> {
        let own = self.own_projection();
        own.config_map().or(own.secret()).or(own.downward_api()).or(self.projected())
    }

    /// Containers can only read the files that the kubelet writes.
    pub(crate) fn is_read_only(self) -> bool {
        self.files().is_some() || self.has_read_only_claim()
    }
}
