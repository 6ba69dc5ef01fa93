using RaftKv.Server;

namespace RaftKv.Etcd.Calls;

/// <summary>The answer to a GET, such as that of <c>/version</c>.</summary>
/// <param name="ContentType">The type of its text.</param>
/// <param name="Text">The body.</param>
/// <param name="Status">The HTTP status.</param>
internal sealed record Page(string ContentType, string Text, int Status = 200)
{
    public const string Json = "application/json";
    public const string PlainText = "text/plain; charset=utf-8";
    public const string PrometheusText = "text/plain; version=0.0.4; charset=utf-8";

    public static Page AsJson(HealthReport report) => new(Json, report.ToJson(), report.HttpStatus);

    public static Page AsText(HealthReport report) => new(PlainText, report.ToText(), report.HttpStatus);
}
