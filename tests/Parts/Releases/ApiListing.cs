using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace RaftKv.Parts.Releases;

/// <summary>
/// Lists what a program can write against an assembly: a line for each type, base type, accessor and way to call a
/// method, and for what it must implement or set. A line that disappears breaks the source of some program.
/// </summary>
internal static class ApiListing
{
    private const BindingFlags Declared =
        BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static
        | BindingFlags.DeclaredOnly;

    /// <summary>The lines of the public types of assemblies, in order.</summary>
    public static SortedSet<string> Of(IEnumerable<Assembly> assemblies) => new(
        assemblies.SelectMany(assembly => assembly.GetExportedTypes()).SelectMany(
            type => LinesOf(type).Select(line => FullNameOf(type) + line).Concat(ExtensionsIn(type))),
        StringComparer.Ordinal);

    /// <summary>An extension method can also be called like a method of the type that it extends.</summary>
    private static IEnumerable<string> ExtensionsIn(Type type) =>
        from method in type.GetMethods()
        where method.IsDefined(typeof(ExtensionAttribute))
        from call in CallsOf(method, isExtension: true)
        select FullNameOf(method.GetParameters()[0].ParameterType) + call;

    private static IEnumerable<string> LinesOf(Type type)
    {
        yield return type.IsEnum ? " enum" : type.IsValueType ? " struct" : type.IsInterface ? " interface" : " class";
        var isDelegate = type.IsSubclassOf(typeof(Delegate));
        if (!type.IsEnum && !isDelegate)
        {
            foreach (var implemented in type.GetInterfaces().Where(each => each.IsVisible))
                yield return $" : {NameOf(implemented)}";
        }

        var demands = type.GetMembers(Declared).Where(member => member is MethodInfo { IsAbstract: true }
            || (member is PropertyInfo && member.IsDefined(typeof(RequiredMemberAttribute))));
        var names = demands.Select(member => member.Name).Order(StringComparer.Ordinal);
        if (type.IsInterface || type.GetConstructors(Declared).Any(each => each.IsPublic || each.IsFamily))
            yield return $" demands [{string.Join(", ", names)}]";

        for (var owner = type; IsOurs(owner); owner = owner.BaseType)
        {
            if (owner.BaseType is { } parent && !type.IsValueType && !isDelegate && parent != typeof(object))
                yield return $" : {NameOf(parent)}";
            foreach (var field in owner.GetFields(Declared).Where(field => field.IsPublic && !field.IsSpecialName))
            {
                yield return type.IsEnum
                    ? string.Create(CultureInfo.InvariantCulture, $".{field.Name} = {field.GetRawConstantValue()}")
                    : $".{field.Name} -> {NameOf(field.FieldType)}";
            }

            MethodBase[] methods = [.. owner.GetMethods(Declared), .. owner == type ? type.GetConstructors() : []];
            foreach (var method in methods.Where(method => IsWritten(method, isDelegate)))
            {
                foreach (var call in CallsOf(method))
                    yield return call;
            }
        }
    }

    private static bool IsOurs([NotNullWhen(true)] Type? type) =>
        type?.Namespace?.StartsWith("RaftKv", StringComparison.Ordinal) == true;

    /// <summary>Leaves out what every object, record or delegate has.</summary>
    private static bool IsWritten(MethodBase method, bool isDelegate) =>
        method.IsPublic && (!isDelegate || method.Name == "Invoke")
        && method.Name is not ("Equals" or "GetHashCode" or "ToString" or "op_Inequality");

    /// <summary>The call with all arguments, and those without some optional ones at the end.</summary>
    private static IEnumerable<string> CallsOf(MethodBase method, bool isExtension = false)
    {
        var parameters = method.GetParameters()[(isExtension ? 1 : 0)..];
        var name = method.IsConstructor ? "new" : method.Name;
        if (method.IsGenericMethod)
            name += $"`{method.GetGenericArguments().Length}";
        if (method is MethodInfo setter
            && setter.ReturnParameter.GetRequiredCustomModifiers().Contains(typeof(IsExternalInit)))
            name = $"init_{name["set_".Length..]}";
        var result = method is MethodInfo { ReturnType: var type } && type != typeof(void) ? $" -> {NameOf(type)}" : "";
        var kind = method.IsStatic && !isExtension ? " static" : method is { IsVirtual: true, IsFinal: false }
            && method.DeclaringType is { IsSealed: false, IsInterface: false } ? " virtual" : "";
        var arguments = parameters.Select(each => $"{ModifierOf(each)}{NameOf(each.ParameterType)} {each.Name}");
        for (var count = parameters.Count(each => !each.IsOptional); count <= parameters.Length; count++)
            yield return $".{name}({string.Join(", ", arguments.Take(count))}){result}{kind}";
    }

    private static string ModifierOf(ParameterInfo parameter) =>
        !parameter.ParameterType.IsByRef ? "" : parameter.IsOut ? "out " : parameter.IsIn ? "in " : "ref ";

    private static string FullNameOf(Type type) => $"{type.Namespace}.{NameOf(type)}";

    private static string NameOf(Type type)
    {
        if (type.HasElementType)
            return NameOf(type.GetElementType()!) + (type.IsArray ? "[]" : "");
        var name = type.Name.Split('`')[0];
        if (type is { IsNested: true, IsGenericParameter: false })
            name = $"{type.DeclaringType!.Name.Split('`')[0]}.{name}";
        return type.IsGenericType ? $"{name}<{string.Join(", ", type.GetGenericArguments().Select(NameOf))}>" : name;
    }
}
