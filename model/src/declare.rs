//! Macros that declare a list once: the cases of an enum, and the metrics of a module.

/// Declares an enum without fields, and its list `ALL`, in which no case can be missing. If the
/// cases have words, as in `Case => "word"`, `label` returns them and `of_label` reads them.
#[macro_export]
macro_rules! listed_enum {
    ($(#[$about:meta])* $vis:vis enum $name:ident {
        $($(#[$case_about:meta])* $case:ident $(= $number:literal)?,)+
    }) => {
        $(#[$about])*
        $vis enum $name {
            $($(#[$case_about])* $case $(= $number)?,)+
        }

        impl $name {
            /// All cases in the order of their declaration, which must be that of their numbers.
            $vis const ALL: [Self; [$(stringify!($case)),+].len()] = [$(Self::$case),+];
        }
    };
    ($(#[$about:meta])* $vis:vis enum $name:ident {
        $($(#[$case_about:meta])* $case:ident $(= $number:literal)? => $word:literal,)+
    }) => {
        $crate::listed_enum! {
            $(#[$about])* $vis enum $name { $($(#[$case_about])* $case $(= $number)?,)+ }
        }

        impl $name {
            /// Value in the API, in metrics and in logs. It never changes.
            $vis const fn label(self) -> &'static str {
                match self {
                    $(Self::$case => $word,)+
                }
            }

            #[allow(dead_code, reason = "some labels are only written")]
            $vis fn of_label(label: &str) -> Option<Self> {
                Self::ALL.into_iter().find(|case| case.label() == label)
            }
        }
    };
}

/// Declares a constant for the name of each metric, and `describe_metrics`, which registers their
/// help texts. The calling crate needs the crate `metrics`. The unit is a part of the name.
#[macro_export]
macro_rules! metric_names {
    ($($kind:ident $constant:ident = $name:literal, $help:literal;)+) => {
        $(const $constant: &str = $name;)+

        fn describe_metrics() {
            $($crate::metric_names!(@$kind $constant, $help);)+
        }
    };
    (@counter $name:expr, $help:expr) => { ::metrics::describe_counter!($name, $help) };
    (@gauge $name:expr, $help:expr) => { ::metrics::describe_gauge!($name, $help) };
    (@histogram $name:expr, $help:expr) => { ::metrics::describe_histogram!($name, $help) };
}
