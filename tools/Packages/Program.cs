using RaftKv.Packages;

// Only the simulator keeps these packages away from real networks.
if (Type.GetType("System.SimulatorHooks") is null)
    throw new InvalidOperationException("This program runs only in the simulator. Use tools/Packages/run.");

if (args is ["api"])
{
    await MockApi.ServeAsync();
    return;
}

Environment.SetEnvironmentVariable("AWS_EC2_METADATA_DISABLED", "true");
await Task.Delay(1000); // the servers start
foreach (var package in Environment.GetEnvironmentVariable("PACKAGES")!.Split(','))
{
    var answer = await CallAsync(package);
    // The output is part of the trace hash, so the whole answer must repeat.
    Console.WriteLine($"{package}: {answer}");
    if (answer?.Contains(MockApi.Word) != true)
        throw new InvalidDataException($"The answer of {package} lacks '{MockApi.Word}': {answer}");
}

// Each call carries the same word through its package, and returns the text that arrives.
static async Task<string?> CallAsync(string package) => package switch
{
    "AWSSDK.DynamoDBv2" => await Clouds.DynamoDbAsync(),
    "AWSSDK.S3" => await Clouds.S3Async(),
    "AWSSDK.SQS" => await Clouds.SqsAsync(),
    "Azure.Security.KeyVault.Secrets" => await Clouds.KeyVaultAsync(),
    "Azure.Storage.Blobs" => await Clouds.BlobsAsync(),
    "Google.Cloud.PubSub.V1" => await Clouds.PubSubAsync(),
    "Google.Cloud.Storage.V1" => await Clouds.GoogleStorageAsync(),
    "Stripe.net" => await Payments.ChargeAsync(order: 1, key: null),
    "charges-with-key" => await Payments.ChargeOrdersAsync(hasKeys: true),
    "charges-without-key" => await Payments.ChargeOrdersAsync(hasKeys: false),
    "MailKit" => await Mail.MailKitAsync(),
    "SendGrid" => await Mail.SendGridAsync(),
    "Twilio" => await Mail.TwilioAsync(),
    "Azure.Identity" => await Identity.AzureAsync(),
    "Microsoft.AspNetCore.Authentication.JwtBearer" => await Identity.JwtBearerAsync(),
    "Microsoft.Identity.Client" => await Identity.MsalAsync(),
    "log4net" => Logging.Log4Net(),
    "NLog.Web.AspNetCore" => await Logging.NLogAsync(),
    "Serilog.AspNetCore" => await Logging.SerilogAsync(),
    "Microsoft.ApplicationInsights.AspNetCore" => await Telemetry.ApplicationInsightsAsync(),
    "OpenTelemetry.Exporter.OpenTelemetryProtocol" => await Telemetry.OpenTelemetryAsync(),
    "prometheus-net.AspNetCore" => await Telemetry.PrometheusAsync(),
    "Sentry.AspNetCore" => await Telemetry.SentryAsync(),
    "Hangfire.AspNetCore" => await Jobs.HangfireAsync(),
    "MassTransit.RabbitMQ" => await Jobs.MassTransitAsync(),
    "Quartz" => await Jobs.QuartzAsync(),
    "Microsoft.Extensions.Caching.StackExchangeRedis" => await Caches.RedisAsync(),
    "ZiggyCreatures.FusionCache" => await Caches.FusionAsync(),
    "MessagePack" => Serializers.WithMessagePack(),
    "Newtonsoft.Json" => Serializers.WithNewtonsoft(),
    "protobuf-net" => Serializers.WithProtobuf(),
    "YamlDotNet" => Serializers.WithYaml(),
    _ => throw new ArgumentException($"There is no call for '{package}'. Packages.csproj lists the packages."),
};
