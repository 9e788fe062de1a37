//! The attribute `#[boxed]`, which `zajil-tasks` exports and explains.
//!
//! The libraries `async-trait` and `async-recursion` do the same job, but they give each reference a
//! lifetime of its own, with a `where` clause. For each such clause, the compiler proves anew that
//! all types of the engine are `Send`, which was most of its time for checking the engine. So this
//! attribute gives all references one lifetime, which needs no clause.

use proc_macro2::TokenStream;
use quote::{ToTokens as _, quote};
use syn::visit_mut::VisitMut;
use syn::{
    Block, FnArg, ImplItem, Item, Lifetime, ParenthesizedGenericArguments, Pat, Receiver,
    ReceiverKind, ReturnType, Signature, TraitItem, Type, TypeFnPtr, TypeReference,
    parse_macro_input, parse_quote,
};

#[proc_macro_attribute]
pub fn boxed(
    options: proc_macro::TokenStream,
    item: proc_macro::TokenStream,
) -> proc_macro::TokenStream {
    let send = match options.to_string().replace(' ', "").as_str() {
        "" => quote!(+ ::core::marker::Send),
        "?Send" => quote!(),
        _ => return quote!(compile_error!("the only option of `boxed` is `?Send`");).into(),
    };
    let mut item = parse_macro_input!(item as Item);
    match &mut item {
        Item::Fn(function) => rewrite(&mut function.sig, Some(&mut function.block), &send),
        Item::Impl(block) => {
            for item in &mut block.items {
                if let ImplItem::Fn(method) = item {
                    rewrite(&mut method.sig, Some(&mut method.block), &send);
                }
            }
        }
        Item::Trait(declaration) => {
            for item in &mut declaration.items {
                if let TraitItem::Fn(method) = item {
                    rewrite(&mut method.sig, method.default.as_mut(), &send);
                }
            }
        }
        _ => return quote!(compile_error!("`boxed` needs a function, a trait or an impl");).into(),
    }
    item.into_token_stream().into()
}

/// Names the elided lifetimes. Those inside a reference outlive it anyway, and those of a function
/// type belong to that function.
struct OneLifetime(Lifetime);

impl VisitMut for OneLifetime {
    fn visit_receiver_mut(&mut self, receiver: &mut Receiver) {
        match &mut receiver.kind {
            ReceiverKind::Reference(_, lifetime @ None, _) => *lifetime = Some(self.0.clone()),
            _ => syn::visit_mut::visit_receiver_mut(self, receiver),
        }
    }

    fn visit_type_reference_mut(&mut self, reference: &mut TypeReference) {
        reference.lifetime.get_or_insert_with(|| self.0.clone());
    }

    fn visit_lifetime_mut(&mut self, lifetime: &mut Lifetime) {
        if lifetime.ident == "_" {
            lifetime.clone_from(&self.0);
        }
    }

    fn visit_parenthesized_generic_arguments_mut(&mut self, _: &mut ParenthesizedGenericArguments) {
    }

    fn visit_type_fn_ptr_mut(&mut self, _: &mut TypeFnPtr) {}
}

/// Leaves a function that is not `async` as it is.
fn rewrite(signature: &mut Signature, body: Option<&mut Block>, send: &TokenStream) {
    if signature.asyncness.take().is_none() {
        return;
    }
    let lifetime: Lifetime = parse_quote!('boxed);
    let mut output: Type = match &signature.output {
        ReturnType::Default => parse_quote!(()),
        ReturnType::Type(_, output) => (**output).clone(),
    };
    let mut naming = OneLifetime(lifetime.clone());
    naming.visit_type_mut(&mut output);
    for input in &mut signature.inputs {
        naming.visit_fn_arg_mut(input);
    }
    if let Some(body) = body {
        let moves = signature.inputs.iter_mut().map(move_into_future);
        let statements = &body.stmts;
        body.stmts = parse_quote! {
            ::std::boxed::Box::pin(async move {
                // This tells the compiler the type to which `return` and `?` convert.
                if let ::core::option::Option::Some(output) = ::core::option::Option::None::<#output> {
                    return output;
                }
                #(#moves)*
                #(#statements)*
            })
        };
    }
    signature.generics.params.insert(0, parse_quote!(#lifetime));
    signature.output = parse_quote! {
        -> ::core::pin::Pin<::std::boxed::Box<
            dyn ::core::future::Future<Output = #output> #send + #lifetime
        >>
    };
}

/// Returns a statement that makes the future own a whole argument, as an `async fn` does. Otherwise
/// the unused parts of the argument, such as a permit, would be dropped before the future runs.
fn move_into_future(input: &mut FnArg) -> TokenStream {
    match input {
        FnArg::Receiver(receiver) => {
            let name = receiver.self_token;
            quote!(let _ = &#name;)
        }
        FnArg::Typed(argument) => match &mut *argument.pat {
            Pat::Ident(pattern) => {
                let (mutability, name) = (pattern.mutability.take(), &pattern.ident);
                quote!(let #mutability #name = #name;)
            }
            _ => quote!(),
        },
    }
}
