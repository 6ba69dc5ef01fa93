using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Mono.Cecil;
using Mono.Cecil.Rocks;

namespace RaftKv.RepositoryTests.Documents.Api;

/// <summary>The XML comments of some assemblies, as Markdown.</summary>
internal sealed partial class XmlComments : IDisposable
{
    private readonly Dictionary<Assembly, ModuleDefinition> _modules = [];
    private readonly Dictionary<string, XElement> _comments = [];

    public XmlComments(IEnumerable<Assembly> assemblies)
    {
        foreach (var assembly in assemblies)
        {
            _modules.Add(assembly, ModuleDefinition.ReadModule(assembly.Location));
            var file = XDocument.Load(Path.ChangeExtension(assembly.Location, ".xml"), LoadOptions.PreserveWhitespace);
            foreach (var comment in file.Descendants("member"))
                _comments[comment.Attribute("name")!.Value] = comment;
        }
    }

    /// <summary>The paragraphs of a comment, each on one line. An inherited comment comes from its origin.</summary>
    public IEnumerable<string> Of(MemberInfo member)
    {
        var comment = Find(member);
        if (comment?.Element("inheritdoc") is not { } inherited)
            return Paragraphs(comment, member);
        var own = Paragraphs(comment, member);
        if (inherited.Attribute("cref") is { } target)
            return Paragraphs(Merged(comment, _comments.GetValueOrDefault(target.Value)), member);
        if (Origin(member) is not { DeclaringType: { } owner } origin)
            return own;
        return _modules.ContainsKey(owner.Assembly)
            ? Of(origin).Concat(own)
            : own.Prepend($"As in `{Signatures.Name(owner)}`.");
    }

    public void Dispose()
    {
        foreach (var module in _modules.Values)
            module.Dispose();
    }

    private XElement? Find(MemberInfo member)
    {
        var definition = Definition(_modules[member.Module.Assembly], member);
        return _comments.GetValueOrDefault(DocCommentId.GetDocCommentId(definition));
    }

    /// <summary>A comment's own summary replaces the inherited one. Its other parts follow those inherited.</summary>
    private static XElement Merged(XElement own, XElement? inherited)
    {
        var summary = own.Element("summary") ?? inherited?.Element("summary");
        var parts = (inherited?.Elements() ?? []).Concat(own.Elements());
        return new XElement("member", summary, parts.Where(part => part.Name != "summary"));
    }

    private static IMemberDefinition Definition(ModuleDefinition module, MemberInfo member)
    {
        // Cecil looks up no property or event by its token.
        var type = (TypeDefinition)module.LookupToken((member as Type ?? member.DeclaringType!).MetadataToken);
        IEnumerable<IMemberDefinition> candidates =
            [type, .. type.Methods, .. type.Properties, .. type.Fields, .. type.Events];
        return candidates.Single(candidate => candidate.MetadataToken.ToInt32() == member.MetadataToken);
    }

    /// <summary>The member of a base type or an interface that has the same name and parameters.</summary>
    private static MemberInfo? Origin(MemberInfo member)
    {
        if (member.DeclaringType is not { } type)
            return null;
        return type.GetInterfaces().OrderBy(each => each.Name, StringComparer.Ordinal).Prepend(type.BaseType)
            .SelectMany(each => each?.GetMember(member.Name, ApiPages.AllMembers) ?? [])
            .FirstOrDefault(candidate => candidate.ToString() == member.ToString());
    }

    private static IEnumerable<string> Paragraphs(XElement? comment, MemberInfo member)
    {
        foreach (var part in comment?.Elements() ?? [])
        {
            var text = Spaces().Replace(Words(part), " ").Trim();
            var paragraph = part.Name.LocalName switch
            {
                "summary" or "remarks" or "example" or "value" => text,
                "returns" => $"Returns: {text}",
                "exception" => $"Throws {Target(part.Attribute("cref")!.Value)}: {text}",
                "typeparam" => $"`{part.Attribute("name")!.Value}`: {text}",
                // The parameters of a type stand at its constructor or its properties.
                "param" when member is not Type => $"`{part.Attribute("name")!.Value}`: {text}",
                _ => "",
            };
            if (paragraph.Length > 0)
                yield return paragraph;
        }
    }

    private static string Words(XElement text) => string.Concat(text.Nodes().Select(node => node switch
    {
        XText words => Markup().Replace(words.Value, @"\$0"),
        XElement link when link.Attribute("cref") is { } target => Target(target.Value),
        XElement link when (link.Attribute("langword") ?? link.Attribute("name")) is { } word => $"`{word.Value}`",
        XElement { Name.LocalName: "c" or "code" } code => $"`{code.Value.Trim()}`",
        XElement other => $" {Words(other)} ",
        _ => "",
    }));

    /// <summary>The last name in an id such as <c>M:RaftKv.Client.Clerk.PutAsync(System.String)</c>.</summary>
    private static string Target(string id) => $"`{id[2..].Split('(')[0].Split('.')[^1].Split('`')[0]}`";

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();

    [GeneratedRegex(@"[\\<*\[]")]
    private static partial Regex Markup();
}
