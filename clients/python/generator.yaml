# Settings of OpenAPI Generator for the Python client. clients/generate uses them.
generatorName: python
templateDir: clients/python/templates
additionalProperties:
  packageName: zajil.generated
  generateSourceCodeOnly: true
  httpUserAgent: zajil-python
  # Later releases may add fields to responses.
  disallowAdditionalPropertiesIfNotPresent: false
parameterNameMappings:
  from: from_
# A field must not hide a method of pydantic's models.
nameMappings:
  copy: copy_
globalProperties:
  apis: ""
  models: ""
  supportingFiles: ""
  apiDocs: "false"
  apiTests: "false"
  modelDocs: "false"
  modelTests: "false"
