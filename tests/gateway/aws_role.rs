//! A node signs its calls with an IAM role's credentials; botocore checks the signatures.

use aiex_tests::{binary, installed, run_to_end};
use std::process::Command;

#[test]
fn each_kind_of_role_signs_as_botocore_does() -> anyhow::Result<()> {
    let mut judge = Command::new(installed("judges/bin/python")?);
    judge
        .env_clear()
        .arg("gateway/aws_role.py")
        .arg(binary("aiex-node")?);
    run_to_end(&mut judge)?.expect(0).map(drop)
}
