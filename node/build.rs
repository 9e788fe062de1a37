//! Gives the program a build id, by which a debugger finds its symbols. Without one, `deploy/package`
//! makes no package of them. Not every C compiler asks the linker for it.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    if std::env::var_os("CARGO_CFG_TARGET_OS").is_some_and(|system| system == "linux") {
        println!("cargo::rustc-link-arg-bins=-Wl,--build-id");
    }
}
