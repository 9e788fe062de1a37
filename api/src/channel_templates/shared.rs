//! Finds and checks the channel template that all messages of a batch or bulk request share.

use std::sync::Arc;

use zajil_actors::batch::{BatchText, ChosenTemplate};
use zajil_contract::channel_templates::{BatchTemplate, Components};
use zajil_contract::media::MediaChoice;
use zajil_contract::validate::ValidationReport;
use zajil_model::batch::languages::Languages;
use zajil_model::batch::review::Review;
use zajil_model::channel_template::{
    ChannelTemplate, ComponentsPattern, HEADER, TemplateComponents, TemplateSlots, check_value,
};
use zajil_model::instance::Instance;
use zajil_model::message::link;
use zajil_model::problem;
use zajil_model::template::Template;
use zajil_tasks::{join_all, try_join_all};

use super::lookup::find as find_one;
use crate::error::Answer;
use crate::media::choice::FileChoice;
use crate::media::component_files::refuse_stored_files;
use crate::media::header::HeaderFields;
use crate::state::ApiState;

/// Start of the template's field names in errors.
const PATH_PREFIX: &str = "channel_template.";

/// Finds the template, and checks the parameters. The template must be the same in all instances,
/// because any instance may send any row. Also returns the stored file of its header, which `media`
/// or a parameter names.
pub(crate) async fn find(
    api: &ApiState,
    instances: &[Arc<Instance>],
    chosen: BatchTemplate,
    media: Option<MediaChoice>,
    report: &mut ValidationReport,
) -> Answer<(Option<BatchText>, Option<FileChoice>)> {
    let name = (chosen.name.as_str(), chosen.language.as_deref());
    if instances.len() > 1 {
        // Numbers that lack the template share one read if they ask together. Errors recur below.
        let (templates, mut reads) = (api.channel_templates(), Vec::new());
        for instance in instances {
            reads.push(templates.find(instance, name.0, name.1));
        }
        join_all(reads).await;
    }
    let (mut common, mut seen) = (None, Vec::new());
    for instance in instances {
        let Some((template, slots)) = find_one(api, instance, name, PATH_PREFIX, report).await?
        else {
            return Ok((None, None));
        };
        let (first, first_slots) = common.get_or_insert_with(|| (template.clone(), slots.clone()));
        if !slots.has_same_variables(first_slots)
            || (&template.language, template.category) != (&first.language, first.category)
        {
            report.add_error(
                format_args!("{PATH_PREFIX}name"),
                problem::template_differs(&instance.name),
            );
            return Ok((None, None));
        }
        seen.push(template);
    }
    let Some((template, slots)) = common else {
        return Ok((None, None));
    };
    if let (Some(part), None) = (slots.unsupported_part(), &chosen.components) {
        report.add_error(
            format_args!("{PATH_PREFIX}name"),
            problem::template_needs_components(part),
        );
        return Ok((None, None));
    }
    let mut parameters = chosen.parameters.unwrap_or_default().0;
    if chosen.components.is_some() && !parameters.is_empty() {
        report.add_error(
            format_args!("{PATH_PREFIX}parameters"),
            problem::beside("components"),
        );
    }
    let header = HeaderFields {
        media,
        parameters: &mut parameters,
        path_prefix: PATH_PREFIX,
    };
    let file = header.choose(&slots, report);
    if let Some((components, instance)) = chosen.components.as_ref().zip(instances.first()) {
        refuse_stored_files(api, instance.account, components, PATH_PREFIX, report).await?;
    }
    let components = if let Some(components) = &chosen.components {
        let parts = template.components();
        check_components(&parts, slots, components, file.is_some(), report);
        Some(components.with_short_links(&parts, PATH_PREFIX, report))
    } else {
        check_parameters(&slots, &parameters, report);
        None
    };
    let languages = match chosen.language_column {
        Some(column) => Some(Box::pin(find_languages(api, instances, &template, column.0)).await?),
        None => None,
    };
    let text = BatchText {
        channel_template: Some(Box::new(ChosenTemplate {
            template,
            parameters,
            components,
            replaces_line_breaks: chosen.replace_line_breaks.unwrap_or(false),
            review: Review::of(&seen),
            languages,
        })),
        ..BatchText::default()
    };
    Ok((Some(text), file))
}

async fn find_languages(
    api: &ApiState,
    instances: &[Arc<Instance>],
    fallback: &ChannelTemplate,
    column: String,
) -> Answer<Languages> {
    let (directory, mut reads) = (api.directory(), Vec::new());
    for instance in instances {
        reads.push(directory.channel_templates(instance.id, Some(&fallback.name)));
    }
    let stored = try_join_all(reads).await?;
    let rules = directory.button_rules(instances[0].account).await?;
    Ok(Languages::new(column, fallback, &stored, &rules))
}

/// `has_file` says whether a stored file fills the header.
fn check_components(
    template: &TemplateComponents,
    mut slots: TemplateSlots,
    components: &Components,
    has_file: bool,
    report: &mut ValidationReport,
) {
    let path = format!("{PATH_PREFIX}components");
    if has_file {
        if !slots
            .missing_parts(&components.0)
            .iter()
            .any(|part| part == HEADER)
        {
            report.add_error(&path, problem::header_beside_media());
        }
        slots.remove_header_file();
    }
    components.require_parts(&slots, &path, report);
    if let Some(fault) = ComponentsPattern::parse(&components.0, template).error() {
        let path = fault.field().unwrap_or_default();
        report.add_error(format_args!("{PATH_PREFIX}{path}"), fault.clone());
    }
}

/// Refuses values now with which every row would be refused.
fn check_parameters(
    slots: &TemplateSlots,
    parameters: &[(String, String)],
    report: &mut ValidationReport,
) {
    for (name, text) in parameters {
        let path = format!("{PATH_PREFIX}parameters.{name}");
        let is_file = name == HEADER && slots.header_file().is_some();
        if !slots.takes(name) {
            report.add_ignored(path);
        } else if let Err(error) = Template::strict(text) {
            report.add_error(path, problem::not_valid(error));
        } else if let Err(error) = check_value(text) {
            report.add_error(path, error);
        } else if is_file && !text.contains("{{") && !link::is_url(text.trim()) {
            report.add_error(path, problem::header_file_needed());
        }
    }
}
