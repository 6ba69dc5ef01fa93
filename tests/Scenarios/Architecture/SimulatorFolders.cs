using System.Text.RegularExpressions;
using Mono.Cecil;
using RaftKv.Scenarios.Documents;
using RaftKv.Sim;

namespace RaftKv.Scenarios.Architecture;

/// <summary>
/// Finds which folders of <c>src/RaftKv.Sim</c> use each other. Its namespaces name subjects and span several folders,
/// so a type's folder is that of its source file.
/// </summary>
internal static partial class SimulatorFolders
{
    /// <summary>For each folder, the other folders that its compiled code refers to.</summary>
    public static Dictionary<string, (string Folder, string Reason)[]> Uses()
    {
        var folders = FoldersOfTypes();
        using var module = ModuleDefinition.ReadModule(typeof(Simulation).Assembly.Location);
        var uses = (
            from type in module.GetTypes()
            let user = Outermost(type)
            where folders.ContainsKey(user)
            from used in ReferencesOf(type).SelectMany(Parts).Select(Outermost).Distinct()
            where folders.ContainsKey(used) && folders[used] != folders[user]
            select (User: folders[user], Folder: folders[used], Reason: $"{user} uses {used}"))
            .ToLookup(use => use.User, use => (use.Folder, use.Reason));
        return folders.Values.Distinct().ToDictionary(folder => folder, folder => uses[folder].Distinct().ToArray());
    }

    private static Dictionary<string, string> FoldersOfTypes() => (
        from file in Repository.Sources
        let path = file.Split('/')
        where path is ["src", "RaftKv.Sim", _, _, ..]
        let text = Repository.Read(file)
        from type in TopLevelType().Matches(text)
        select KeyValuePair.Create($"{Namespace().Match(text).Groups[1]}.{type.Groups[1]}", path[2]))
        .Distinct().ToDictionary();

    private static IEnumerable<TypeReference> ReferencesOf(TypeDefinition type)
    {
        var operands = type.Methods.Where(method => method.HasBody)
            .SelectMany(method => method.Body.Instructions).Select(instruction => instruction.Operand).ToArray();
        TypeReference?[] references =
        [
            type.BaseType,
            .. type.Interfaces.Select(each => each.InterfaceType),
            .. type.Fields.Select(field => field.FieldType),
            .. type.Methods.Select(method => method.ReturnType),
            .. type.Methods.SelectMany(method => method.Parameters).Select(parameter => parameter.ParameterType),
            .. operands.OfType<TypeReference>(),
            .. operands.OfType<MemberReference>().Select(member => member.DeclaringType),
        ];
        return references.OfType<TypeReference>();
    }

    /// <summary>A type, its element type and its type arguments.</summary>
    private static IEnumerable<TypeReference> Parts(TypeReference type) => type switch
    {
        GenericInstanceType generic => generic.GenericArguments.Append(generic.ElementType).SelectMany(Parts),
        TypeSpecification other => Parts(other.ElementType),
        _ => [type],
    };

    private static string Outermost(TypeReference type) => type.FullName.Split('/', '`')[0];

    [GeneratedRegex(@"^namespace ([\w.]+)", RegexOptions.Multiline)]
    private static partial Regex Namespace();

    [GeneratedRegex(@"^(?:internal|public) (?:[a-z]+ )+([A-Z]\w*)", RegexOptions.Multiline)]
    private static partial Regex TopLevelType();
}
