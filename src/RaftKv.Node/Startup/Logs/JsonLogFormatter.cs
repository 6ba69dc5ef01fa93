using System.Globalization;
using System.Text.Json.Nodes;
using RaftKv.Terminals;
using Serilog.Core;
using Serilog.Events;
using Serilog.Formatting;
using Serilog.Formatting.Display;

namespace RaftKv.Node.Startup;

/// <summary>Writes a message as one line of JSON. It has etcd's fields and levels, which collectors know.</summary>
internal sealed class JsonLogFormatter : ITextFormatter
{
    private readonly MessageTemplateTextFormatter _message = new("{Message:l}", CultureInfo.InvariantCulture);

    /// <inheritdoc/>
    public void Format(LogEvent logEvent, TextWriter output)
    {
        var line = new JsonObject
        {
            ["level"] = NameOf(logEvent.Level),
            ["ts"] = logEvent.Timestamp.UtcDateTime.ToString(
                "yyyy-MM-dd'T'HH:mm:ss.ffffff'Z'", CultureInfo.InvariantCulture),
        };
        var source = logEvent.Properties.GetValueOrDefault(Constants.SourceContextPropertyName);
        if (source is ScalarValue { Value: string logger })
            line["logger"] = logger;
        using var message = new StringWriter();
        _message.Format(logEvent, message);
        line["msg"] = message.ToString();
        if (logEvent.Exception is { } exception)
            line["stacktrace"] = exception.ToString();
        JsonLine.Write(output, line);
    }

    private static string NameOf(LogEventLevel level) => level switch
    {
        LogEventLevel.Fatal => "fatal",
        LogEventLevel.Error => "error",
        LogEventLevel.Warning => "warn",
        LogEventLevel.Information => "info",
        _ => "debug",
    };
}
