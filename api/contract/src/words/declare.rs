//! The macro that declares the enums of responses.

/// Declares enums whose values are words in JSON. Each gets the case `Newer` for the words of newer
/// nodes, so that a client still reads the rest of a response, and can show the word.
///
/// `Name { Case = "word" }` declares the words. `Name: Source { Case }` mirrors an enum of the
/// model, whose `label` has the words, and does not compile if a case is missing.
macro_rules! words {
    ($(
        $(#[$about:meta])*
        $name:ident $(: $source:path)? { $($cases:tt)+ }
    )+) => {
        $($crate::words::declare::words!(@one [$(#[$about])*] $name [$($source)?] $($cases)+);)+

        /// Returns the name and the known words of each enum.
        pub(super) fn lists() -> Vec<(&'static str, Vec<&'static str>)> {
            vec![$((stringify!($name), $name::WORDS.to_vec())),+]
        }
    };
    (@one $about:tt $name:ident [] $($case:ident = $word:literal),+ $(,)?) => {
        $crate::words::declare::words!(@enum $about $name $($case = $word),+);
    };
    (@one $about:tt $name:ident [$source:path] $($case:ident),+ $(,)?) => {
        $crate::words::declare::words!(@enum $about $name $($case = <$source>::$case.label()),+);

        impl $name {
            /// Each word with the value that it stands for in a request.
            pub const CHOICES: &[(&str, $source)] =
                &[$((<$source>::$case.label(), <$source>::$case)),+];
        }

        impl From<$source> for $name {
            fn from(value: $source) -> Self {
                match value {
                    $(<$source>::$case => Self::$case,)+
                }
            }
        }
    };
    (@enum [$(#[$about:meta])*] $name:ident $($case:ident = $word:expr),+) => {
        $(#[$about])*
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum $name {
            $($case,)+
            /// A word that this version does not know.
            Newer(Box<str>),
        }

        impl $name {
            /// The words that this version knows.
            pub const WORDS: &[&str] = &[$($word),+];

            pub fn as_str(&self) -> &str {
                match self {
                    $(Self::$case => $word,)+
                    Self::Newer(word) => word,
                }
            }
        }

        impl From<&str> for $name {
            fn from(word: &str) -> Self {
                $(if word == $word {
                    return Self::$case;
                })+
                Self::Newer(word.into())
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(self.as_str())
            }
        }

        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(self.as_str())
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(reader: D) -> Result<Self, D::Error> {
                Ok(Self::from(String::deserialize(reader)?.as_str()))
            }
        }

        $crate::schema::text_schema!($name, stringify!($name));
    };
}

pub(crate) use words;
