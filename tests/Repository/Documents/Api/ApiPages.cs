using System.ComponentModel;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using RaftKv.RepositoryTests.Documents.Reference;
using RaftKv.Rigs;
using static RaftKv.RepositoryTests.Documents.Reference.Markdown;

namespace RaftKv.RepositoryTests.Documents.Api;

/// <summary>Writes docs/reference/api from the XML comments of the libraries: a page for each namespace.</summary>
internal static class ApiPages
{
    public const BindingFlags AllMembers =
        BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static;

    private static readonly string[] _ofEveryType =
        ["Equals", "GetHashCode", "ToString", "op_Equality", "op_Inequality", "value__"];

    /// <returns>The text of each page by its file name.</returns>
    public static Dictionary<string, string> Write()
    {
        var libraries = Libraries();
        using var comments = new XmlComments(libraries);
        var namespaces = libraries.SelectMany(library => library.GetExportedTypes())
            .Where(IsShown)
            .OrderBy(type => type.Namespace, StringComparer.Ordinal)
            .ThenBy(type => Signatures.Name(type), StringComparer.Ordinal)
            .GroupBy(type => type.Namespace!)
            .ToArray();
        var pages = namespaces.ToDictionary(types => $"{types.Key}.md", types => Page(types, comments));
        pages.Add("README.md", Index(namespaces));
        return pages;
    }

    /// <summary>The libraries that promise to keep their public API.</summary>
    private static Assembly[] Libraries() =>
    [
        .. from project in Directory.GetDirectories(Path.Combine(Repository.Root, "src"))
           where File.Exists(Path.Combine(project, "PublicAPI.Shipped.txt"))
           select Assembly.Load(Path.GetFileName(project)),
    ];

    private static string Index(IEnumerable<IGrouping<string, Type>> namespaces)
    {
        var rows =
            from types in namespaces
            let packages = types.Select(Package).Distinct().Order(StringComparer.Ordinal)
            let names = types.Where(type => !type.IsNested).Select(type => Code(Signatures.Name(type)))
            select new[] { $"[{types.Key}]({types.Key}.md)", string.Join(", ", packages), string.Join(", ", names) };
        return $"""
            # Reference of the libraries

            Each namespace has a page with its public types and members. All packages target .NET 11. To use the store,
            begin with the [`Clerk`](RaftKv.Client.md#clerk). Obsolete names are left out.

            A test writes these pages from the XML comments: `{ReferencePage.RewriteCommand}`.

            {Table(["namespace", "packages", "types"], rows).TrimEnd()}

            """.ReplaceLineEndings("\n");
    }

    private static string Page(IGrouping<string, Type> types, XmlComments comments)
    {
        var page = new StringBuilder($"# {types.Key}\n\n");
        page.Append("Generated from the XML comments. [All namespaces](README.md).\n");
        foreach (var type in types)
            page.Append(Section(type, comments));
        return page.ToString();
    }

    private static string Section(Type type, XmlComments comments)
    {
        var head = $"\n## {Text(Signatures.Name(type))}\n\n";
        var declaration = $"{Code(Signatures.Of(type))}, in the package {Package(type)}\n";
        var description = string.Concat(comments.Of(type).Select(paragraph => $"\n{paragraph}\n"));
        var members = string.Concat(Members(type).Select(member => Item(member, comments)));
        return head + declaration + description + (members.Length == 0 ? "" : $"\n{members}");
    }

    private static string Item(MemberInfo member, XmlComments comments)
    {
        var paragraphs = comments.Of(member);
        // The constructor of a positional record repeats the comments of its type and its properties.
        if (member is ConstructorInfo && paragraphs.Take(1).SequenceEqual(comments.Of(member.DeclaringType!).Take(1)))
            paragraphs = IsPositionalRecord(member.DeclaringType!) ? [] : paragraphs.Skip(1);
        return $"- {string.Join("<br>\n  ", paragraphs.Prepend(Code(Signatures.Of(member))))}\n";
    }

    private static bool IsPositionalRecord(Type type) =>
        type.GetMember("Deconstruct").Any(method => method.IsDefined(typeof(CompilerGeneratedAttribute)));

    private static IEnumerable<MemberInfo> Members(Type type)
    {
        if (type.IsSubclassOf(typeof(Delegate)))
            return [];
        var members = type.GetMembers(AllMembers | BindingFlags.DeclaredOnly)
            .Where(member => IsAccessible(member) && IsShown(member) && !_ofEveryType.Contains(member.Name));
        if (type.IsEnum)
            return members.OrderBy(member => member.MetadataToken);
        return members.OrderBy(member => member is not ConstructorInfo)
            .ThenBy(member => member is MethodInfo)
            .ThenBy(member => member.Name, StringComparer.Ordinal)
            .ThenBy(Signatures.Of, StringComparer.Ordinal);
    }

    private static bool IsAccessible(MemberInfo member) => member switch
    {
        MethodInfo { IsSpecialName: true } => member.Name.StartsWith("op_", StringComparison.Ordinal),
        MethodBase method => CanCall(method),
        PropertyInfo property => property.GetAccessors(nonPublic: true).Any(CanCall),
        EventInfo raised => CanCall(raised.AddMethod!),
        FieldInfo field => field.IsPublic,
        _ => false,
    };

    private static bool CanCall(MethodBase method) =>
        method.IsPublic || ((method.IsFamily || method.IsFamilyOrAssembly) && !method.DeclaringType!.IsSealed);

    private static bool IsShown(MemberInfo member)
    {
        // The compiler marks ref structs and constructors of types with required members as obsolete for old compilers.
        var isObsolete = member.IsDefined(typeof(ObsoleteAttribute), inherit: false)
            && !member.IsDefined(typeof(CompilerFeatureRequiredAttribute), inherit: false);
        // The library hides the types that few programs name from IntelliSense. Those programs need the reference.
        var isHidden = member.GetCustomAttribute<EditorBrowsableAttribute>()?.State == EditorBrowsableState.Never
            && (member is not Type type || type.Assembly != typeof(RaftKv.Client.Clerk).Assembly
                || type.IsDefined(typeof(ExtensionAttribute), inherit: false));
        var isGenerated = member.Name.StartsWith('<')
            || member.IsDefined(typeof(CompilerGeneratedAttribute), inherit: false);
        var isInShownType = member.DeclaringType is null || IsShown(member.DeclaringType);
        return isInShownType && !isObsolete && !isHidden && !isGenerated;
    }

    private static string Package(Type type) => Code(type.Assembly.GetName().Name!);
}
