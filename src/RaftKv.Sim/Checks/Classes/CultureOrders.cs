using System.Collections;
using System.Reflection;
using RaftKv.Classes.Json;

namespace RaftKv.Sim.Checks;

/// <summary>Recognizes the members of .NET that order strings by a culture, which differs between machines.</summary>
internal static class CultureOrders
{
    public static bool Include(MethodBase method)
    {
        var owner = method.DeclaringType!;
        if (!Shape.IsOfFramework(owner) || method.GetParameters().Any(one => ChoosesOrder(one.ParameterType)))
            return false;
        Type[] types = [.. owner.GetGenericArguments(), .. method.IsGenericMethod ? method.GetGenericArguments() : []];
        return (owner.Name.Split('`')[0], method.Name) switch
        {
            (nameof(String), "Compare" or "CompareTo") => true,
            (nameof(StringComparer), var name) => name.Contains("Culture", StringComparison.Ordinal),
            ("Comparer", "get_Default") => types is [var key] && HasText(key),
            ("SortedSet" or "SortedDictionary" or "SortedList", ".ctor") => types is [var key, ..] && HasText(key),
            (_, "Sort" or "BinarySearch") => types is [var key, ..] && HasText(key),
            (nameof(Enumerable), "Order" or "OrderDescending" or "OrderBy" or "OrderByDescending" or "ThenBy"
                or "ThenByDescending" or "Min" or "Max" or "MinBy" or "MaxBy") =>
                types is [.., var key] && HasText(key) && !SelectsNumber(method),
            _ => false,
        };
    }

    private static bool ChoosesOrder(Type parameter) =>
        parameter == typeof(StringComparison) || parameter == typeof(IComparer)
        || parameter.Name == typeof(IComparer<>).Name || parameter.Name == typeof(Comparison<>).Name;

    /// <summary>As in <c>names.Max(name => name.Length)</c>, whose only type argument is that of the items.</summary>
    private static bool SelectsNumber(MethodBase method) =>
        method.GetGenericArguments().Length == 1 && method.GetParameters().Length == 2;

    private static bool HasText(Type key) =>
        key == typeof(string) || (Shape.IsOfFramework(key) && key.GetGenericArguments().Any(HasText));
}
