using System.Globalization;
using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using RaftKv.Client;
using RaftKv.Consensus;
using RaftKv.Hosting.Sockets;
using RaftKv.KeyValue;
using RaftKv.Rpc;
using RaftKv.Storage;
using static RaftKv.RepositoryTests.Documents.Reference.Markdown;

namespace RaftKv.RepositoryTests.Documents.Reference;

/// <summary>Lists the libraries' limits with the summaries of their properties.</summary>
internal static partial class LimitTables
{
    public static string Adjustable()
    {
        var members = XDocument.Load(Path.ChangeExtension(typeof(KvLimits).Assembly.Location, ".xml"))
            .Descendants("member").ToLookup(member => (string?)member.Attribute("name"));
        object[] defaults =
            [new KvLimits(), new KvOptions(), new RpcOptions(), new ClerkOptions { ClusterId = "", Endpoints = [] }];
        return Table(
            ["setting", "default", "meaning"],
            from settings in defaults
            let type = settings.GetType()
            from property in type.GetProperties(BindingFlags.Public | BindingFlags.Instance)
            where property.CanWrite && !property.IsDefined(typeof(ObsoleteAttribute))
            let value = Amount(property.Name, property.GetValue(settings))
            where value is not null
            let summary = members[$"P:{type.FullName}.{property.Name}"].Single().Element("summary")!
            select new[] { Code($"{type.Name}.{property.Name}"), value, Meaning(summary) });
    }

    public static string Fixed() => Table(
        ["limit", "value"],
        [
            ["members of a group", Number(Configuration.MaxMembers)],
            ["distance of a new id from the highest one", Number(ConfigurationChange.MaxIdStep)],
            ["shards, and the highest id of a node with shards", Number(ShardMap.MaxShards)],
            ["length of `ClusterId`", Bytes(StorageIdentity.MaxClusterIdBytes)],
            ["keys that a Clerk deletes or compares as a range", Number(Sizes.Default.DeletedKeys)],
            ["depth of nested transactions", Number(KvTransaction.MaxDepth)],
            ["highest `EtcdMaxRequestBytes`", Bytes(KvLimits.HighestEtcdBytes)],
            ["fewest file handles with which a node starts", Number(FileHandles.Fewest)],
        ]);

    /// <summary>The summary without a sentence that only states the default, which has a column of its own.</summary>
    private static string Meaning(XElement summary) => DefaultSentence().Replace(Text(Words(summary)), "");

    private static string Words(XElement text) => string.Concat(text.Nodes().Select(node => node switch
    {
        XText words => words.Value,
        XElement link when link.Attribute("cref") is { } target => Code(target.Value.Split('(')[0].Split('.')[^1]),
        XElement element => Code(element.Attribute("langword")?.Value ?? element.Value),
        _ => "",
    }));

    /// <returns><see langword="null"/> if the value is no number or time.</returns>
    private static string? Amount(string name, object? value) => value switch
    {
        int number => Amount(name, (long)number),
        long bytes and > 0 when name.EndsWith("Bytes", StringComparison.Ordinal) => Bytes(bytes),
        long number => Number(number),
        TimeSpan { TotalSeconds: < 1 } time => $"{Number(time.TotalMilliseconds)} ms",
        TimeSpan time => $"{Number(time.TotalSeconds)} s",
        _ => null,
    };

    private static string Bytes(double count) => count switch
    {
        >= 1 << 20 => $"{Number(count / (1 << 20))} MiB",
        >= 1 << 10 => $"{Number(count / (1 << 10))} KiB",
        _ => $"{Number(count)} bytes",
    };

    private static string Number(double number) => number.ToString("#,0.###", CultureInfo.InvariantCulture);

    [GeneratedRegex(@" Default [\d,]+( \w+)?\.(?= |$)")]
    private static partial Regex DefaultSentence();
}
