// Finds the initialization scripts that a Compose file mounts into LocalStack.
#pragma once

#include "scenarios/system/aws_settings.h"
#include "scenarios/system/compose/project.h"

namespace keelson::compose {

// Adds the scripts of the service, with its files and variables. Errors: invalid_argument.
Result<void> add_localstack_scripts(const Project& project, const Node& service,
                                    programs::AwsSettings::Initialization& initialization);

}  // namespace keelson::compose
